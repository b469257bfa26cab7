using System.Runtime.InteropServices;
using System.Text;
using FloodActors.Nodes;
using FloodActors.Storage;

namespace FloodActors.Together.Groups;

/// <summary>
/// A bounded queue into which the node pushes the new messages that one group member needs: those of its topic, group
/// records and relocations, in log order. A member whose queue overflows reads the missing part from the log.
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
    private const long MaxBytes = 16 << 20;
    private const int MaxRanges = 1 << 18;

    private readonly byte[]? _topic = topic is null ? null : Encoding.UTF8.GetBytes(topic);
    // For each producer, the first number that has neither been queued as a message nor been reported in a range.
    private readonly Dictionary<ulong, ulong> _nextNumbers = [];
    private Dispatcher? _dispatcher;
    private LogTailBatch _queued = new();
    private LogTailBatch _taken = new();
    private long _bytes;

    /// <summary>Whether messages have been dropped since the last call to <see cref="Start"/>.</summary>
    public bool HasOverflowed => Volatile.Read(ref _bytes) > MaxBytes;

    /// <summary>
    /// Empties the queue, and returns the log position from which messages are queued. Runs in the node's actor.
    /// </summary>
    public long Start(Node node)
    {
        // The first member's dispatcher stays the node's observer, and serves all later members.
        var dispatcher = (Dispatcher?)node.State.Subscribers.Observer?.Target ?? new Dispatcher(node);
        lock (dispatcher.Gate)
        {
            if (_dispatcher is null) (_dispatcher = dispatcher).Add(this);
            _queued.Messages.Clear();
            _bytes = 0;
            return node.State.Log.Next;
        }
    }

    public ValueTask DisposeAsync()
    {
        if (_dispatcher is { } dispatcher)
            lock (dispatcher.Gate) dispatcher.Remove(this);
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
        lock (_dispatcher!.Gate)
        {
            if (reportsAllRanges)
                foreach (var (origin, run) in _dispatcher.Runs) Report(origin, run.First, run.Last + 1, run.Last + 1);
            (_queued, _taken) = (_taken, _queued);
            _taken.Newest = HasOverflowed ? null : _dispatcher.Newest;
            if (!HasOverflowed) _bytes = 0;
            return _taken;
        }
    }

    private void Enqueue(FloodMessage message, long eventCount)
    {
        if (HasOverflowed) return;
        Volatile.Write(ref _bytes, _bytes + message.AccountedSize);
        _queued.Messages.Add(message);
        _queued.EventCount = eventCount;
        if (_queued.Messages.Count == 1) signal();
    }

    /// <summary>Reports the part of a producer's run before <c>end</c> that belongs to other topics.</summary>
    private void Report(ulong origin, ulong runFirst, ulong end, ulong next)
    {
        ref var from = ref CollectionsMarshal.GetValueRefOrAddDefault(_nextNumbers, origin, out _);
        if (Math.Max(from, runFirst) < end && _queued.OtherTopics.Count < MaxRanges)
            _queued.OtherTopics.Add((origin, Math.Max(from, runFirst), end - 1));
        from = next;
    }

    /// <summary>Observes a node's log for all of its members.</summary>
    private sealed class Dispatcher
    {
        private static readonly byte[] RecordTopic = Encoding.UTF8.GetBytes(GroupMessageDto.Topic);
        private static readonly byte[] RelocationTopic = Encoding.UTF8.GetBytes(ConsumerGroupKeyFormat.RelocationTopic);

        private readonly List<LogTail> _tails = [];
        private readonly Dictionary<byte[], List<LogTail>> _byTopic = new(Utf8NameComparer.Comparer);
        private readonly Node _node;

        public Dispatcher(Node node) => (_node = node).State.Subscribers.Observer = OnMessage;

        public Lock Gate { get; } = new();

        /// <summary>For each producer, the latest run of consecutive numbers that entered the log in order.</summary>
        public Dictionary<ulong, (ulong First, ulong Last)> Runs { get; } = [];

        public FloodMessage? Newest { get; private set; }

        public void Add(LogTail tail)
        {
            // The earlier part of a run may contain messages of the tail's topic.
            foreach (var (origin, run) in Runs) tail._nextNumbers[origin] = run.Last + 1;
            _tails.Add(tail);
            if (tail._topic is { } name)
                (CollectionsMarshal.GetValueRefOrAddDefault(_byTopic, name, out _) ??= []).Add(tail);
        }

        public void Remove(LogTail tail)
        {
            if (_tails.Remove(tail) && tail._topic is { } name && _byTopic[name].Remove(tail)
                && _byTopic[name].Count == 0) _byTopic.Remove(name);
        }

        private void OnMessage(FloodMessage message)
        {
            var name = message.Header is { } header ? MessageHeader.TopicOf(header) : [];
            var (isInLog, events) = (message.Position >= 0, _node.State.Events.Next);
            lock (Gate)
            {
                if (_tails.Count == 0) return;
                var (origin, number) = message.SequenceId();
                var runFirst = isInLog ? Extend(message) : 0;
                if (_byTopic.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var consumers))
                {
                    foreach (var tail in consumers)
                    {
                        if (isInLog) tail.Report(origin, runFirst, number, number + 1);
                        tail.Enqueue(message, events);
                    }
                }
                if (!isInLog || !(name.SequenceEqual(RecordTopic) || name.SequenceEqual(RelocationTopic))) return;
                foreach (var tail in _tails)
                    if (consumers?.Contains(tail) != true) tail.Enqueue(message, events);
            }
        }

        /// <summary>Adds a message to its producer's run or starts a new one, and returns the first number.</summary>
        private ulong Extend(FloodMessage message)
        {
            if (Runs.Count > MessageIdRangeSet.MaxOrigins)
            {
                Runs.Clear();
                foreach (var tail in _tails) tail._nextNumbers.Clear();
            }
            var (origin, number) = (Newest = message).SequenceId();
            ref var run = ref CollectionsMarshal.GetValueRefOrAddDefault(Runs, origin, out var exists);
            run = (exists && run.Last + 1 == number && number > 0 ? run.First : number, number);
            return run.First;
        }
    }
}

/// <summary>The contents of a <see cref="LogTail"/>.</summary>
internal sealed class LogTailBatch
{
    /// <summary>The messages and keyed values of the group's topic, and all groups' records and relocations.</summary>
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
