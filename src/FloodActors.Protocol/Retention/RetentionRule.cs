using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Retention;

/// <summary>The kind of reader that still needs a message, from the weakest claim to the strongest.</summary>
internal enum MessageNeed
{
    /// <summary>The message may be deleted at <c>keep-for</c> or <c>keep-bytes</c>.</summary>
    None,

    /// <summary>A durable subscription has not handled the message, so only <c>keep-bytes</c> deletes it.</summary>
    Subscription,

    /// <summary>A consumer group has not finished the message, so only <c>keep-unhandled</c> deletes it.</summary>
    Group,
}

/// <summary>Decides which stored messages retention must leave in place, from the offsets of their readers.</summary>
/// <remarks>
/// The records of a topic's groups are kept like the topic's messages. If a message stays for group A, the record that
/// group B has finished the message must stay too. A new member of B would otherwise handle the message again.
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

    /// <summary>Returns the need of each message in a row.</summary>
    /// <param name="row">The messages.</param>
    /// <param name="keepsRecords">Keeps every group record, because an earlier row may still have its message.</param>
    public List<MessageNeed> NeedsOf(List<FloodMessage> row, bool keepsRecords) => row.ConvertAll(
        message => keepsRecords && message.Topic == ConsumerGroupKeyFormat.Topic ? MessageNeed.Group : NeedOf(message));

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
