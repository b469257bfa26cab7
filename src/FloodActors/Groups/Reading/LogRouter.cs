using System.Runtime.InteropServices;
using System.Text;
using FloodActors.Groups.Records;
using FloodActors.Nodes;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Routes the messages of a log to the <see cref="LogTail"/> queues of the members that need them: a job by its topic,
/// and a record or relocation by its group. A node has one router for its new messages, and each pass of the
/// <see cref="SharedLogReader"/> has another.
/// </summary>
internal sealed class LogRouter
{
    public static readonly byte[] RecordTopic = Encoding.UTF8.GetBytes(GroupMessageDto.Topic);
    public static readonly byte[] RelocationTopic = Encoding.UTF8.GetBytes(ConsumerGroupKeyFormat.RelocationTopic);

    private readonly List<LogTail> _tails = [];
    private readonly Dictionary<byte[], List<LogTail>> _byTopic = new(Utf8NameComparer.Comparer);
    private readonly Dictionary<string, LogTail> _byGroup = []; // by group id and by key hash
    private readonly Node? _node;

    /// <param name="node">The node whose new messages are routed; null if the caller supplies the messages.</param>
    public LogRouter(Node? node = null)
    {
        _node = node;
        node?.State.Subscribers.Observer = Route;
    }

    /// <summary>Guards the router and its queues.</summary>
    public Lock Gate { get; } = new();

    /// <summary>For each producer, the latest run of consecutive numbers that entered the log in order.</summary>
    public Dictionary<ulong, (ulong First, ulong Last)> Runs { get; } = [];

    public FloodMessage? Newest { get; private set; }

    /// <summary>Receives the node's keyed values.</summary>
    public GroupValueRouter? Values { get; set; }

    /// <summary>Returns the router of a node's new messages. Runs in the node's actor.</summary>
    public static LogRouter Of(Node node) => (LogRouter?)node.State.Subscribers.Observer?.Target ?? new(node);

    public void Add(LogTail tail)
    {
        _tails.Add(tail);
        if (tail.Group is { } group) _byGroup[group.Id] = _byGroup[group.KeyHash] = tail;
        if (tail.Topic is { } name)
            (CollectionsMarshal.GetValueRefOrAddDefault(_byTopic, name, out _) ??= []).Add(tail);
    }

    public void Remove(LogTail tail)
    {
        if (!_tails.Remove(tail)) return;
        if (tail.Topic is { } name && _byTopic[name].Remove(tail) && _byTopic[name].Count == 0) _byTopic.Remove(name);
        if (tail.Group is not { } group || _byGroup.GetValueOrDefault(group.Id) != tail) return;
        _byGroup.Remove(group.Id);
        _byGroup.Remove(group.KeyHash);
    }

    /// <summary>Returns the queues of the members that consume a message's topic, or null if there are none.</summary>
    public List<LogTail>? ConsumersOf(FloodMessage message) => _byTopic.GetAlternateLookup<ReadOnlySpan<byte>>()
        .TryGetValue(MessageHeader.TopicOf(message.Header), out var consumers) ? consumers : null;

    public void Route(FloodMessage message)
    {
        var (isInLog, events) = (message.Position >= 0, _node?.State.Events.Next ?? 0);
        if (!isInLog) Values?.Route(message);
        lock (Gate)
        {
            if (_tails.Count == 0) return;
            var (origin, number) = message.SequenceId();
            var runFirst = isInLog ? Extend(message) : 0;
            var consumers = ConsumersOf(message);
            foreach (var tail in CollectionsMarshal.AsSpan(consumers))
            {
                if (isInLog) tail.Report(origin, runFirst, number, number + 1);
                tail.Enqueue(message, events);
            }
            if (isInLog && AddresseeOf(message) is { } addressee && consumers?.Contains(addressee) != true)
                addressee.Enqueue(message, events);
        }
    }

    private LogTail? AddresseeOf(FloodMessage message)
    {
        var topic = MessageHeader.TopicOf(message.Header);
        if (topic.SequenceEqual(RelocationTopic))
            return _byGroup.GetValueOrDefault(ConsumerGroupKeyFormat.HashInRelocation(message.Header) ?? "");
        if (!topic.SequenceEqual(RecordTopic)) return null;
        // A record that names no group goes to one member, which reports it as invalid.
        return ConsumerGroupKeyFormat.GroupIdIn(message.Body.Span) is { } name
            ? _byGroup.GetValueOrDefault(name) : _tails[0];
    }

    /// <summary>Adds a message to its producer's run or starts a new one, and returns the first number.</summary>
    private ulong Extend(FloodMessage message)
    {
        if (Runs.Count > MessageIdRangeSet.MaxOrigins)
        {
            Runs.Clear();
            foreach (var tail in _tails) tail.ForgetProducers();
        }
        var (origin, number) = (Newest = message).SequenceId();
        ref var run = ref CollectionsMarshal.GetValueRefOrAddDefault(Runs, origin, out var exists);
        run = (exists && run.Last + 1 == number && number > 0 ? run.First : number, number);
        return run.First;
    }
}
