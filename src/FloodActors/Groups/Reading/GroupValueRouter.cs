using System.Collections.Concurrent;
using System.Text;
using System.Threading.Channels;
using FloodActors.Groups.Records;
using FloodActors.Nodes;

namespace FloodActors.Groups;

/// <summary>
/// Routes the consumer groups' replicated keyed values to the group members on this node, at most one for each group.
/// The values are checkpoints, dead letters, mirrors (replicated copies of postponed messages) and votes (requests for
/// and grants of a quorum lease). The class also measures the space that all dead letters and mirrors take. The node's
/// actor calls <see cref="Route"/> synchronously when it accepts a value. When a sync with a peer has ended, all values
/// from that sync are therefore already in the members' <see cref="UnreadValues"/>.
/// </summary>
internal sealed class GroupValueRouter
{
    /// <summary>The bytes that the key quota counts for each value in addition to the body, rounded up.</summary>
    public const int ValueOverhead = 600;

    private static readonly byte[] VoteTopic = Encoding.UTF8.GetBytes(VoteRecord.Topic);

    private readonly ConcurrentDictionary<string, UnreadValues> _members = new(); // by each of their Names
    private readonly Dictionary<string, int> _sizes = []; // by key; a tombstone removes the entry
    private long _bytes;

    /// <summary>The size of all groups' replicated dead letters and mirrors.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether a dead letter or mirror may be written without exceeding the given totals.</summary>
    public bool HasRoom(string key, int size, int maxCount, long maxBytes)
    {
        lock (_sizes) return _sizes.ContainsKey(key) || (_sizes.Count < maxCount && _bytes + size <= maxBytes);
    }

    /// <summary>Registers a member, and queues the group's current values. Runs in the node's actor.</summary>
    public UnreadValues Subscribe(Node node, GroupDefinition group)
    {
        var (unread, log) = (new UnreadValues(this, group), LogRouter.Of(node));
        foreach (var name in unread.Names) _members[name] = unread;
        var hash = Encoding.UTF8.GetBytes(group.KeyHash);
        // The first member routes the values of all groups, to measure them.
        foreach (var value in node.State.Keys.Latest(GroupMessageDto.Topic))
            if (log.Values is null || MessageHeader.KeyOf(value.Header).IndexOf(hash) >= 0) Route(value);
        foreach (var vote in node.State.Keys.Latest(VoteRecord.Topic))
            if (AddresseeOfVote(vote) == unread) unread.Add(vote);
        log.Values = this;
        return unread;
    }

    public void Route(FloodMessage value)
    {
        var topic = MessageHeader.TopicOf(value.Header);
        if (topic.SequenceEqual(VoteTopic)) AddresseeOfVote(value)?.Add(value);
        if (!topic.SequenceEqual(LogRouter.RecordTopic) || value.Key is not { } key) return;
        _members.GetValueOrDefault(ConsumerGroupKeyFormat.HashIn(key))?.Add(value);
        if (!ConsumerGroupKeyFormat.IsDeadLetter(key) && ConsumerGroupKeyFormat.PostponedIn(key) is null) return;
        lock (_sizes)
        {
            if (_sizes.Remove(key, out var before)) _bytes -= before;
            if (!value.IsRemoval) _bytes += _sizes[key] = value.Body.Length + ValueOverhead;
        }
    }

    private UnreadValues? AddresseeOfVote(FloodMessage vote)
    {
        if (vote.IsRemoval || vote.IsOwn) return null;
        // A vote that names no group goes to one member, which reports it as invalid.
        return ConsumerGroupKeyFormat.GroupIdIn(vote.Body.Span) is { } name
            ? _members.GetValueOrDefault(name) : _members.FirstOrDefault().Value;
    }

    /// <summary>
    /// The values that one member has yet to read, with only the latest value of each key. Each member has its own
    /// instance, so that when application code blocks one member, the members of other groups still get their lease
    /// votes in time.
    /// </summary>
    internal sealed class UnreadValues(GroupValueRouter router, GroupDefinition group) : IAsyncDisposable
    {
        private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(1);
        private readonly Dictionary<(string? Topic, string? Key), FloodMessage> _values = [];

        /// <summary>The names under which values and votes refer to the group.</summary>
        public string[] Names { get; } = [group.KeyHash, group.Id, VoteRecord.HeartbeatName(group.Id)];

        public void Add(FloodMessage value)
        {
            lock (_values) _values[(value.Topic, value.Key)] = value;
            _signal.Writer.TryWrite(true);
        }

        /// <summary>Completes when a value has been added since the previous wait ended.</summary>
        public ValueTask<bool> WaitAsync(CancellationToken cancellation) => _signal.Reader.ReadAsync(cancellation);

        public FloodMessage[] Take()
        {
            lock (_values)
            {
                var taken = _values.Values.ToArray();
                _values.Clear();
                return taken;
            }
        }

        public ValueTask DisposeAsync()
        {
            foreach (var name in Names) router._members.TryRemove(new(name, this));
            return default;
        }
    }
}
