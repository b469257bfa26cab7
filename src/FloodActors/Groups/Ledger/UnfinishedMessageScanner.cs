using System.Text;
using FloodActors.Groups.Records;
using FloodActors.Retention;
using FloodActors.Storage;

namespace FloodActors.Groups.Ledger;

/// <summary>Feeds this node's log to the <see cref="UnfinishedMessageTracker"/> of a consumer group.</summary>
/// <param name="topic">The topic that the group consumes.</param>
/// <param name="group">The name of the group.</param>
/// <param name="start">The log position from which to scan.</param>
internal sealed class UnfinishedMessageScanner(string topic, string group, long start)
{
    private readonly string _topic = topic;
    private readonly string _groupId = GroupDefinition.IdOf(topic, group);
    private readonly string _groupHash = ConsumerGroupKeyFormat.Hash(topic, group);

    public UnfinishedMessageTracker Tracker { get; } = new(start);

    /// <summary>The group skips messages that were published before this time.</summary>
    public DateTimeOffset? StartFrom { get; init; }

    /// <summary>
    /// Continues the scans of several groups up to <paramref name="logEnd"/>, in one pass over the log. Each tracker
    /// then holds its group's oldest batch of unfinished messages.
    /// </summary>
    public static async Task AdvanceAsync(
        Flood flood, List<UnfinishedMessageScanner> scanners, long logEnd, CancellationToken cancellation = default)
    {
        if (scanners.Count == 0) return;
        var log = flood.CreateLogReader();
        var (first, _) = await log.GetBoundsAsync(cancellation).ConfigureAwait(false);
        var byTopic = scanners.ToLookup(string? (one) => one._topic);
        var byHash = scanners.ToLookup(string? (one) => one._groupHash);
        foreach (var scanner in scanners) scanner.Tracker.RemoveDone(first);
        while (scanners.Min(one => one.Tracker.Next) is var from && from < logEnd)
        {
            cancellation.ThrowIfCancellationRequested();
            var topics = scanners.Where(one => one.Tracker.NeedsMessages).Select(one => one._topic)
                .Append(ConsumerGroupKeyFormat.RelocationTopic)
                .Select(name => Encoding.UTF8.GetBytes(name)).ToHashSet(Utf8NameComparer.Comparer);
            // Records matter only after an unfinished message. A new group would otherwise read those of the whole log.
            var emptyEnd = scanners.Where(one => !one.Tracker.IsEmpty).Select(one => one.Tracker.Next)
                .Append(logEnd).Min();
            if (from < emptyEnd)
            {
                var next = await log.ReadPageAsync(Math.Clamp(first, from, emptyEnd), emptyEnd, topics)
                    .ConfigureAwait(false);
                from = next.Messages.Count > 0 ? next.Messages[0].Position : next.Next;
                foreach (var scanner in scanners) scanner.Tracker.MoveTo(from);
                if (next.Messages.Count == 0) continue;
            }
            topics.Add(Encoding.UTF8.GetBytes(ConsumerGroupKeyFormat.Topic));
            var before = scanners.Where(one => !one.Tracker.NeedsMessages).Select(one => one.Tracker.CountedEnd)
                .Append(logEnd).Min();
            var page = await log.ReadPageAsync(Math.Clamp(first, from, before), before, topics).ConfigureAwait(false);
            foreach (var message in page.Messages)
            {
                var name = message.Topic;
                if (name == ConsumerGroupKeyFormat.Topic) ReadRecord(message, byTopic);
                else if (name == ConsumerGroupKeyFormat.RelocationTopic) ReadRelocation(message, byHash);
                else foreach (var scanner in byTopic[name]) scanner.ReadMessage(message);
            }
            foreach (var scanner in scanners) scanner.Tracker.MoveTo(page.Next);
        }
    }

    private static void ReadRecord(FloodMessage message, ILookup<string?, UnfinishedMessageScanner> byTopic)
    {
        if (LoggedRecord.Read(message, id => ScannersOf(id).Any()) is not { } record) return;
        foreach (var scanner in ScannersOf(record.GroupId))
            scanner.Tracker.OnRecord(
                record, record.GroupId == scanner._groupId, message.Position, GroupBacklogs.SizeOf(message));

        IEnumerable<UnfinishedMessageScanner> ScannersOf(string groupId) => ConsumerGroupKeyFormat.TopicsIn(groupId)
            .SelectMany(topic => byTopic[topic]).Where(scanner => message.Position >= scanner.Tracker.Next);
    }

    private static void ReadRelocation(FloodMessage relocation, ILookup<string?, UnfinishedMessageScanner> byHash)
    {
        foreach (var scanner in byHash[ConsumerGroupKeyFormat.HashInRelocation(relocation.Header)])
        {
            if (relocation.Position < scanner.Tracker.Next) continue;
            var (id, sequenceId) = IdsOfRelocated(relocation);
            scanner.Tracker.OnRelocated(id, sequenceId, relocation.Position, GroupBacklogs.SizeOf(relocation));
        }
    }

    private void ReadMessage(FloodMessage message)
    {
        if (message.Position < Tracker.Next || message.Appended < StartFrom) return;
        Tracker.OnMessage(message.Id, message.SequenceId(), message.Position, GroupBacklogs.SizeOf(message));
    }

    private static (MessageId Id, MessageId SequenceId) IdsOfRelocated(FloodMessage relocation)
    {
        try
        {
            var postponed = GroupValueDto.ParseRelocation(relocation.Body.Span);
            return (postponed.Attempt.Id, postponed.SequenceId);
        }
        catch (InvalidDataException)
        {
            // An invalid relocation counts as an unfinished message of its own, because it may hold the only copy.
            return (relocation.Id, relocation.SequenceId());
        }
    }
}
