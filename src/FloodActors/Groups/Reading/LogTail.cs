using System.Runtime.InteropServices;
using System.Text;
using FloodActors.Groups.Records;
using FloodActors.Nodes;

namespace FloodActors.Groups;

/// <summary>
/// A bounded queue into which a <see cref="LogRouter"/> pushes the messages that one group member needs: those of its
/// topic, and its group's records and relocations, in log order. A member whose queue overflows reads the missing part
/// from the log.
/// </summary>
/// <remarks>
/// A producer numbers its messages across all topics, so the member must also mark the numbers of other topics as
/// finished, to keep its checkpoint small. It receives them as ranges. A message of another topic therefore costs the
/// same however many members the node has.
/// </remarks>
/// <param name="topic">The group's topic; null for a singleton task.</param>
/// <param name="signal">Called in the node's actor when the queue stops being empty.</param>
internal sealed class LogTail(string? topic, Action signal) : IAsyncDisposable
{
    private const int MaxRanges = 1 << 18;

    // For each producer, the first number that has neither been queued as a message nor been reported in a range.
    private readonly Dictionary<ulong, ulong> _nextNumbers = [];
    private LogRouter? _router;
    private LogTailBatch _queued = new();
    private LogTailBatch _taken = new();
    private long _bytes;

    public byte[]? Topic { get; } = topic is null ? null : Encoding.UTF8.GetBytes(topic);

    /// <summary>The group whose records and relocations are queued.</summary>
    public GroupDefinition? Group { get; init; }

    public long MaxBytes { get; init; } = 16 << 20;

    /// <summary>Whether messages have been dropped since the last call to <see cref="Start"/>.</summary>
    public bool HasOverflowed => Volatile.Read(ref _bytes) > MaxBytes;

    /// <summary>
    /// Empties the queue, and returns the log position from which messages are queued. Runs in the node's actor.
    /// </summary>
    public long Start(Node node)
    {
        if (_router is null) Attach(LogRouter.Of(node));
        lock (_router!.Gate)
        {
            _queued.Messages.Clear();
            _bytes = 0;
            return node.State.Log.Next;
        }
    }

    public void Attach(LogRouter router)
    {
        lock (router.Gate)
        {
            // The earlier part of a run may contain messages of this queue's topic.
            foreach (var (origin, run) in router.Runs) _nextNumbers[origin] = run.Last + 1;
            (_router = router).Add(this);
        }
    }

    public ValueTask DisposeAsync()
    {
        if (_router is { } router)
            lock (router.Gate) router.Remove(this);
        return default;
    }

    /// <summary>
    /// Takes what is queued, followed by the log's newest message. The batch is valid until the next call.
    /// </summary>
    /// <param name="reportsAllRanges">Whether to include the numbers after each producer's last message too.</param>
    public LogTailBatch Take(bool reportsAllRanges)
    {
        _taken.Messages.Clear();
        _taken.OtherTopics.Clear();
        lock (_router!.Gate)
        {
            if (reportsAllRanges && Topic is not null)
                foreach (var (origin, run) in _router.Runs) Report(origin, run.First, run.Last + 1, run.Last + 1);
            (_queued, _taken) = (_taken, _queued);
            _taken.Newest = HasOverflowed ? null : _router.Newest;
            if (!HasOverflowed) _bytes = 0;
            return _taken;
        }
    }

    public void Enqueue(FloodMessage message, long eventCount)
    {
        if (HasOverflowed) return;
        Volatile.Write(ref _bytes, _bytes + message.AccountedSize);
        _queued.Messages.Add(message);
        _queued.EventCount = eventCount;
        if (_queued.Messages.Count == 1) signal();
    }

    /// <summary>Reports the part of a producer's run before <c>end</c> that belongs to other topics.</summary>
    public void Report(ulong origin, ulong runFirst, ulong end, ulong next)
    {
        ref var from = ref CollectionsMarshal.GetValueRefOrAddDefault(_nextNumbers, origin, out _);
        if (Math.Max(from, runFirst) < end && _queued.OtherTopics.Count < MaxRanges)
            _queued.OtherTopics.Add((origin, Math.Max(from, runFirst), end - 1));
        from = next;
    }

    public void ForgetProducers() => _nextNumbers.Clear();
}

/// <summary>The contents of a <see cref="LogTail"/>.</summary>
internal sealed class LogTailBatch
{
    /// <summary>The messages and keyed values of the group's topic, and the group's records and relocations.</summary>
    public List<FloodMessage> Messages { get; } = [];

    /// <summary>Inclusive ranges of sequence numbers that belong to other topics.</summary>
    public List<(ulong Origin, ulong First, ulong Last)> OtherTopics { get; } = [];

    /// <summary>The newest message of any topic, if the batch reaches the end of the log.</summary>
    public FloodMessage? Newest { get; set; }

    /// <summary>
    /// The number of events that the node had raised when the last message arrived. A new link raises an event.
    /// </summary>
    public long EventCount { get; set; }
}
