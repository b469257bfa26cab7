using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace FloodActors.Subscriptions;

/// <summary>
/// Passes each message and event to the matching delegates of an application's <see cref="FloodCallbacks"/>.
/// </summary>
internal sealed class CallbackSink(FloodCallbacks callbacks) : SubscriberDeliverySink
{
    public override bool WantsDrops => callbacks.WantsDrops;

    public override object Handler => callbacks;

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (isDrop)
        {
            callbacks.OnDrop?.Invoke(message);
        }
        else
        {
            if (!message.IsOwn) callbacks.OnMessage?.Invoke(message);
            callbacks.OnChange?.Invoke(message);
        }
        if (callbacks.OnEvent is not null || callbacks.IsAwaited) InvokeEventCallbacks(EventOf(message, isDrop));
    }

    public override void OnEvent(FloodEvent @event)
    {
        switch (@event)
        {
            case PeerConnected connected:
                callbacks.OnConnect?.Invoke(connected.Peer);
                break;
            case PeerDisconnected disconnected:
                callbacks.OnDisconnect?.Invoke(disconnected.Peer, disconnected.Reason);
                break;
            case PeerLagged lagged:
                callbacks.OnLag?.Invoke(lagged.Peer, lagged.Skipped);
                break;
            case SubscriberLagged lagged:
                callbacks.OnLag?.Invoke(null, lagged.Skipped);
                break;
        }
        InvokeEventCallbacks(@event);
    }

    /// <summary>Invokes <c>OnEvent</c> and the asynchronous callbacks.</summary>
    private void InvokeEventCallbacks(FloodEvent floodEvent)
    {
        callbacks.OnEvent?.Invoke(floodEvent);
        if (callbacks.IsAwaited) Await(() => CallAsync(floodEvent));
    }

    private async Task CallAsync(FloodEvent floodEvent)
    {
        if (callbacks.OnMessageAsync is { } onMessage && floodEvent is MessageReceived received)
            await onMessage(received.Message).ConfigureAwait(false);
        if (callbacks.OnEventAsync is { } onEvent) await onEvent(floodEvent).ConfigureAwait(false);
    }
}

/// <summary>Writes messages and events into a channel, for <c>await foreach</c>.</summary>
/// <param name="capacity">The size of a batch.</param>
/// <param name="decode">Decodes a topic's message; null if the channel carries events.</param>
/// <param name="onEvent">Receives the events that the channel does not carry, or null.</param>
internal sealed class ChannelSink<T>(int capacity, Func<FloodMessage, T>? decode, Action<FloodEvent>? onEvent)
    : SubscriberDeliverySink
{
    // The channel holds at most two batches, because the next is requested only when at most one is left.
    private readonly Channel<T> _channel = Channel.CreateUnbounded<T>();
    private int _awaitsSpace;
    private volatile bool _hasEnded;

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (decode is null) base.OnMessage(message, isDrop);
        else _channel.Writer.TryWrite(decode(message));
    }

    public override void OnEvent(FloodEvent @event)
    {
        if (@event is T item) _channel.Writer.TryWrite(item);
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
            while (_channel.Reader.TryRead(out var item))
            {
                if (TryClaimSpace()) SignalDemand();
                yield return item;
            }
        }
    }

    private bool TryClaimSpace() => Volatile.Read(ref _awaitsSpace) != 0 && _channel.Reader.Count <= capacity
        && Interlocked.Exchange(ref _awaitsSpace, 0) != 0;
}
