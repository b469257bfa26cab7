using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <summary>
/// Holds the topics and patterns that have a running or an absent subscriber, and finds their messages in the log.
/// </summary>
internal sealed class SubscribedTopicTable(FloodLog log)
{
    private readonly Dictionary<byte[], SubscribedTopic> _topics = new(Utf8NameComparer.Comparer);
    private readonly Dictionary<byte[], SubscribedTopic> _patterns = new(Utf8NameComparer.Comparer);
    private readonly SubjectTrie _patternIndex = new();
    private readonly List<SubscribedTopic> _matches = [];
    private byte[]? _matchedHeader; // the header for which _matches is valid; consecutive messages share theirs
    private LogTopicIndex? _index;

    /// <summary>Stands for the topic of the subscribers that have none. <see cref="All"/> omits it.</summary>
    public SubscribedTopic WholeLog { get; } = new("", isPattern: false);

    public IEnumerable<SubscribedTopic> All => _topics.Values.Concat(_patterns.Values);

    private LogTopicIndex TopicIndex => _index ??= new LogTopicIndex(log);

    /// <summary>Frees the index of the log by topic, which is built again on demand.</summary>
    public void ReleaseIndex() => _index = null;

    /// <summary>Finds or adds the entry for a <see cref="SubscriptionDescription.Subject"/>.</summary>
    public SubscribedTopic Watch(string subject) =>
        subject.Length == 0 ? WholeLog : Watch(subject, isPattern: subject.AsSpan().ContainsAny('*', '>'));

    public SubscribedTopic Watch(string name, bool isPattern)
    {
        // Treat the newest log entry as a new topic's last message, because existing entries were not indexed by topic
        // and any of them may belong to it.
        var topic = new SubscribedTopic(name, isPattern) { Last = log.Next - 1 };
        var known = isPattern ? _patterns : _topics;
        if (!known.TryAdd(topic.Name, topic)) return known[topic.Name];
        _matchedHeader = null;
        topic.Backlog.Begin(log.Next);
        if (isPattern) _patternIndex.Set(topic.Name, topic);
        return topic;
    }

    public void UnwatchIfUnused(SubscribedTopic topic)
    {
        if (topic.Subscribers.Count > 0 || topic.HasAbsentSubscribers) return;
        _matchedHeader = null;
        (topic.ExactName is null ? _patterns : _topics).Remove(topic.Name);
        if (topic.ExactName is null) _patternIndex.Set(topic.Name, null);
    }

    /// <summary>The subscribed topics and patterns that cover a message. The next call reuses the list.</summary>
    public List<SubscribedTopic> Matching(FloodMessage message)
    {
        if (_matchedHeader is not null && message.Header == _matchedHeader) return _matches;
        _matchedHeader = message.Header;
        _matches.Clear();
        if (message.Header is not { } header) return _matches;
        var exact = _topics.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (_topics.Count > 0 && exact.TryGetValue(MessageHeader.TopicOf(header), out var topic)) _matches.Add(topic);
        _patternIndex.Match(header, _matches);
        return _matches;
    }

    public bool Covers(SubscribedTopic topic, FloodMessage message) =>
        topic == WholeLog ? !ReservedTopics.Has(message.Header) : topic.Has(message);

    /// <summary>Reads those messages of a topic in a half-open range that are in memory.</summary>
    public IEnumerable<FloodMessage> Read(SubscribedTopic topic, long from, long before) =>
        topic.ExactName is { Length: > 0 } name && from < before
            ? log.Read(from, Math.Min(before, log.First)).Where(topic.Has)
                .Concat(TopicIndex.PositionsOf(name, from).TakeWhile(at => at < before).Select(at => log[at]))
            : log.Read(from, before).Where(message => Covers(topic, message));

    /// <summary>Counts the messages of a range that have left memory. Their topics are unknown.</summary>
    public long CountEvicted(long from, long before)
    {
        before = Math.Min(before, log.First);
        return from < before ? before - from - log.Read(from, before).Count() : 0;
    }

    /// <summary>Extends a topic's index back to a position, so that delivery need not scan other topics.</summary>
    public void IndexBacklog(SubscribedTopic topic, long from)
    {
        if (topic.ExactName is not { } name || from >= topic.Backlog.From) return;
        topic.Backlog.Begin(from);
        foreach (var position in TopicIndex.PositionsOf(name, from)) topic.Backlog.Add(position);
    }
}
