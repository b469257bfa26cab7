using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Retention;

/// <summary>Who still needs a message. A later member is a stronger claim.</summary>
internal enum MessageNeed
{
    /// <summary>The message may be deleted at <c>keep-for</c> or <c>keep-bytes</c>.</summary>
    None,

    /// <summary>A durable subscription has not handled it. It goes last, at <c>keep-bytes</c>.</summary>
    Subscription,

    /// <summary>A consumer group has not finished it. Only <c>keep-unhandled</c> deletes it.</summary>
    Group,
}

/// <summary>Decides which stored messages retention must leave in place, from the offsets of their readers.</summary>
/// <remarks>
/// The records of a topic's groups are kept like the topic's messages. A message that stays for one reader must keep
/// the record that another group has finished it, or a new member of that group could handle it again.
/// </remarks>
internal sealed class RetentionRule
{
    private readonly Dictionary<string, TopicReaders> _topics = [];
    private readonly Dictionary<string, string> _topicsByGroupHash = [];
    private readonly long _firstOfAllTopics = long.MaxValue; // of the subscriptions without a single topic

    /// <param name="offsets">The offsets of the durable subscriptions and groups.</param>
    /// <param name="unfinished">What each group still needs after its offset, as far as that is known.</param>
    public RetentionRule(
        IEnumerable<SubscriptionOffset> offsets,
        IReadOnlyDictionary<(string Topic, string Group), UnfinishedPositions> unfinished)
    {
        foreach (var offset in offsets)
        {
            FirstOffset = Math.Min(FirstOffset, offset.Position);
            if (offset.Topic is not { } topic)
            {
                _firstOfAllTopics = Math.Min(_firstOfAllTopics, offset.Position);
                continue;
            }
            if (!_topics.TryGetValue(topic, out var readers)) _topics[topic] = readers = new();
            if (!DurableSubscriptions.IsOfGroup(offset.Name, offset.KeyChange))
            {
                readers.FirstOfSubscriptions = Math.Min(readers.FirstOfSubscriptions, offset.Position);
                continue;
            }
            var group = ConsumerGroupKeyFormat.GroupOfOffset(offset.Name);
            readers.Groups.Add((offset.Position, unfinished.GetValueOrDefault((topic, group))));
            _topicsByGroupHash[ConsumerGroupKeyFormat.Hash(topic, group)] = topic;
        }
    }

    /// <summary>Nobody needs a message before this position.</summary>
    public long FirstOffset { get; } = long.MaxValue;

    public MessageNeed NeedOf(FloodMessage message) => message.Topic switch
    {
        ConsumerGroupKeyFormat.Topic when _topics.Count > 0 =>
            NeedOfRecord(ConsumerGroupKeyFormat.GroupIdIn(message.Body.Span) ?? "", message.Position),
        ConsumerGroupKeyFormat.RelocationTopic => NeedOf(
            _topicsByGroupHash.GetValueOrDefault(ConsumerGroupKeyFormat.HashInRelocation(message.Header) ?? ""),
            message.Position),
        var topic => NeedOf(topic, message.Position),
    };

    /// <summary>Returns who needs a message of a topic, or a record about that topic's messages.</summary>
    public MessageNeed NeedOf(string? topic, long position)
    {
        var readers = topic is null ? null : _topics.GetValueOrDefault(topic);
        foreach (var (offset, unfinished) in readers?.Groups ?? [])
            if (position >= offset && unfinished?.Contains(position) != false) return MessageNeed.Group;
        return position >= _firstOfAllTopics || position >= readers?.FirstOfSubscriptions
            ? MessageNeed.Subscription : MessageNeed.None;
    }

    private MessageNeed NeedOfRecord(string groupId, long position) =>
        ConsumerGroupKeyFormat.TopicsIn(groupId).DefaultIfEmpty().Max(topic => NeedOf(topic, position));

    private sealed class TopicReaders
    {
        public long FirstOfSubscriptions { get; set; } = long.MaxValue;

        public List<(long Offset, UnfinishedPositions? Unfinished)> Groups { get; } = [];
    }
}
