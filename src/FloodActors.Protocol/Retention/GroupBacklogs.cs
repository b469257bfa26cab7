using System.Collections.ObjectModel;
using System.Text;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Retention;

/// <summary>The unfinished messages of one topic, and the room that the store has for them.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Group">The group that has the most unfinished bytes.</param>
/// <param name="Bytes">The size of those messages in the store.</param>
/// <param name="Limit">The size from which the node refuses the topic's messages.</param>
internal readonly record struct TopicBacklog(string Topic, string Group, long Bytes, long Limit)
{
    public double Usage => (double)Bytes / Limit;

    /// <summary>A larger backlog of another topic, which reduces this topic's room; otherwise null.</summary>
    public (string Topic, string Group, long Bytes)? Larger { get; init; }

    /// <summary>Names the group that takes the room, and says what an operator can do.</summary>
    public string Describe()
    {
        var (topic, group, bytes) = Larger ?? (Topic, Group, Bytes);
        var limit = $"the topic '{Topic}' refuses new ones at {Limit / 1048576.0:0.#} MiB";
        return UntrustedTextSanitizer.EscapeMessage(
            $"the group '{group}' has {bytes / 1048576.0:0.#} MiB of unfinished messages"
            + (Larger is null ? $", and {limit}" : $" in the topic '{topic}', so {limit}")
            + ". Check with 'flood groups' whether it lacks members or is stuck behind a message, or raise "
            + "flood.store.keep-bytes. If the group is abandoned, delete it with: "
            + $"flood delete-group {AsArgument(group)} --topic {AsArgument(topic)}");
    }

    private static string AsArgument(string name) =>
        name.All(character => char.IsLetterOrDigit(character) || character is '.' or '-' or '_' or '/' or ':')
            ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}

/// <summary>
/// Decides whether the store has room for another message of a topic that a consumer group reads. The groups' ledger
/// measures each topic's unfinished messages from time to time, and this class adds those that have arrived since.
/// </summary>
/// <remarks>
/// A topic may fill three quarters of the space that the other topics' backlogs leave. One abandoned group thus blocks
/// only its own topic, and all backlogs together stay within <c>keep-bytes</c>.
/// </remarks>
/// <param name="keepBytes">The value of <c>flood.store.keep-bytes</c>.</param>
/// <param name="shared">Reports each new message, as long as any topic has a group.</param>
internal sealed class GroupBacklogs(long keepBytes, SharedNodeContext? shared = null)
{
    /// <summary>The <see cref="TopicBacklog.Usage"/> from which a backlog needs an operator.</summary>
    public const double NearlyFull = 0.5;

    /// <summary>The most that a row, an id and the indexes add to a message in the store.</summary>
    private const int OverheadBytes = 185;

    private readonly Dictionary<byte[], Counter> _topics = new(Utf8NameComparer.Comparer);
    private long _totalBytes;
    private Counter? _largest; // as of the last measurement

    /// <summary>Called when a backlog should be measured soon. It must return at once.</summary>
    public Action? MeasurementDue { get; set; }

    /// <summary>What each group still needs after its offset, as of the last measurement.</summary>
    public IReadOnlyDictionary<(string Topic, string Group), UnfinishedPositions> Unfinished { get; set; } =
        ReadOnlyDictionary<(string, string), UnfinishedPositions>.Empty;

    /// <summary>The backlogs, largest first.</summary>
    public IEnumerable<TopicBacklog> All => _topics.Values.OrderByDescending(one => one.Bytes).Select(Describe);

    /// <summary>Every topic has this much room, even if other nodes have filled the store.</summary>
    private long MinLimit => keepBytes / 64;

    /// <summary>A backlog below this size is not measured, so a group that keeps up costs almost nothing.</summary>
    private long SmallBytes => MinLimit / 2;

    public static long SizeOf(FloodMessage message) =>
        message.Encoded.Length + (message.Header?.Length ?? 0) + OverheadBytes;

    public void OnAdded(FloodMessage message)
    {
        if (message.Position >= 0) Add(MessageHeader.TopicOf(message.Header), SizeOf(message));
    }

    public void Add(ReadOnlySpan<byte> topic, long bytes)
    {
        if (Find(topic) is not { } counter) return;
        counter.Bytes += bytes;
        _totalBytes += bytes;
        if ((counter.NewBytes += bytes) > SmallBytes) MeasurementDue?.Invoke();
    }

    /// <summary>Returns why a new message of a topic is refused, or null if there is room for it.</summary>
    public FloodRejection? Check(ReadOnlySpan<byte> topic)
    {
        if (_topics.Count == 0 || Find(topic) is not { } counter || Describe(counter) is not { Usage: >= 1 } backlog)
            return null;
        MeasurementDue?.Invoke();
        return new FloodRejection(RejectReason.BacklogFull, $"The store has no room: {backlog.Describe()}");
    }

    /// <summary>Starts a measurement at the end of the log, and returns the topics that need none.</summary>
    public HashSet<string> BeginMeasurement()
    {
        foreach (var counter in _topics.Values) counter.NewBytes = 0;
        return [.. _topics.Values.Where(counter => counter.Bytes <= SmallBytes).Select(counter => counter.Topic)];
    }

    /// <summary>Takes the results, and forgets the topics that no longer have a group.</summary>
    /// <param name="topics">For each topic that has a group, its largest backlog; null if it was not measured.</param>
    public void EndMeasurement(IReadOnlyDictionary<string, (string Group, long Bytes)?> topics)
    {
        foreach (var (name, counter) in _topics)
            if (!topics.ContainsKey(counter.Topic)) _topics.Remove(name);
        foreach (var (topic, largest) in topics)
        {
            if (largest is not var (group, bytes)) continue;
            var name = Encoding.UTF8.GetBytes(topic);
            if (!_topics.TryGetValue(name, out var counter)) _topics[name] = counter = new Counter(topic);
            (counter.Group, counter.Bytes) = (group, bytes + counter.NewBytes);
        }
        _totalBytes = _topics.Values.Sum(counter => counter.Bytes);
        _largest = _topics.Values.MaxBy(counter => counter.Bytes);
        shared?.MessageAdded -= OnAdded;
        if (_topics.Count > 0) shared?.MessageAdded += OnAdded;
    }

    private Counter? Find(ReadOnlySpan<byte> topic) =>
        _topics.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(topic, out var counter) ? counter : null;

    private TopicBacklog Describe(Counter counter) => new(
        counter.Topic, counter.Group, counter.Bytes,
        Math.Max(MinLimit, (keepBytes - (_totalBytes - counter.Bytes)) / 4 * 3))
    {
        Larger = _largest?.Bytes > counter.Bytes ? (_largest.Topic, _largest.Group, _largest.Bytes) : null,
    };

    private sealed class Counter(string topic)
    {
        public string Topic => topic;

        public string Group { get; set; } = "";

        public long Bytes { get; set; }

        /// <summary>The part of <see cref="Bytes"/> that has arrived since a measurement last began.</summary>
        public long NewBytes { get; set; }
    }
}
