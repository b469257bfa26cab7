using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace FloodActors.Subscriptions;

/// <summary>
/// Writes messages and events into a channel, for <c>await foreach</c>. An item is finished when the loop requests the
/// next one.
/// </summary>
/// <param name="capacity">The size of a batch.</param>
/// <param name="decode">Decodes a topic's message; null if the channel carries events.</param>
/// <param name="onEvent">Receives the events that the channel does not carry, or null.</param>
internal sealed class ChannelSink<T>(int capacity, Func<FloodMessage, T>? decode, Action<FloodEvent>? onEvent)
    : SubscriberDeliverySink
{
    // The channel holds at most two batches, because the next is requested only when at most one is left.
    private readonly Channel<(T Item, (long, long)? Start)> _channel = Channel.CreateUnbounded<(T, (long, long)?)>();
    private readonly Lock _readGate = new();
    private (long, long)? _inLoop; // the start of the item that the loop is handling
    private int _awaitsSpace;
    private volatile bool _hasEnded;

    public override (long Position, long KeyChange)? UnfinishedFrom
    {
        get
        {
            lock (_readGate) return _inLoop ?? (_channel.Reader.TryPeek(out var next) ? next.Start : null);
        }
    }

    protected override (string Kind, string Name) Label => ("stream", "await foreach");

    protected override (long Handled, long Finished) Progress =>
        (HandledMessages - _channel.Reader.Count, FinishedMessages - _channel.Reader.Count);

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (decode is null) base.OnMessage(message, isDrop);
        else if (!Description.IsLive || !message.PublishedBeforeStart) Write(decode(message), message.Position);
    }

    public override void OnEvent(FloodEvent @event)
    {
        if (@event is T item) Write(item, position: -1);
        else onEvent?.Invoke(@event);
    }

    // The channel ends after the last batch: this method writes HasBatch and then reads _hasEnded, while OnEnded writes
    // _hasEnded and then reads HasBatch.
    public override bool EndBatch()
    {
        HasBatch = false;
        Interlocked.Exchange(ref _awaitsSpace, 1);
        if (_hasEnded) _channel.Writer.TryComplete();
        return TryClaimSpace();
    }

    public override void OnEnded()
    {
        _hasEnded = true;
        Interlocked.MemoryBarrier();
        if (!HasBatch) _channel.Writer.TryComplete();
    }

    /// <summary>Enumerates the items until the node ends, and resumes delivery whenever there is space.</summary>
    public async IAsyncEnumerable<T> ReadAsync([EnumeratorCancellation] CancellationToken cancellation = default)
    {
        while (await _channel.Reader.WaitToReadAsync(cancellation).ConfigureAwait(false))
        {
            while (TryRead(out var item))
            {
                // A loop that has fallen behind never waits, and must still end. This item stays unfinished.
                cancellation.ThrowIfCancellationRequested();
                if (TryClaimSpace()) SignalDemand();
                yield return item;
            }
        }
    }

    /// <summary>Queues an item with the point from which a later run would deliver it again.</summary>
    private void Write(T item, long position)
    {
        if (position < 0) position = Math.Max(State?.BatchStart?.Position ?? 0, Batch.Handled);
        _channel.Writer.TryWrite((item, (position, State?.BatchStart?.KeyChange ?? 0)));
    }

    private bool TryRead(out T item)
    {
        lock (_readGate)
        {
            var hasItem = _channel.Reader.TryRead(out var next);
            (item, _inLoop) = next;
            return hasItem;
        }
    }

    private bool TryClaimSpace() => Volatile.Read(ref _awaitsSpace) != 0 && _channel.Reader.Count <= capacity
        && Interlocked.Exchange(ref _awaitsSpace, 0) != 0;
}
