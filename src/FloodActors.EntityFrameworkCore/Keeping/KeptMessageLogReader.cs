using FloodActors.Groups;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.Storage;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Searches the node's log for the messages of published outbox rows, and for their completion records. A consumer
/// group appends such a record to the log when it has finished a message.
/// </summary>
internal sealed class KeptMessageLogReader(Flood flood)
{
    private const int FirstWindow = 4096;

    private readonly RunningNodeLogReader _log = flood.CreateLogReader();
    private long? _readUpTo;

    /// <summary>Removes from <c>ids</c> the id of each message that is in the log.</summary>
    public async Task RemoveLoggedAsync(HashSet<MessageId> ids, CancellationToken cancellation)
    {
        var (first, before) = await _log.GetBoundsAsync(cancellation).ConfigureAwait(false);
        await SearchAsync(ids, first, before, _ => { }, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Sets each message's location in the log, and notes which groups have completed the message. The method reads the
    /// log entries that were appended since the previous call. It searches older entries only for messages that no
    /// earlier call has searched for.
    /// </summary>
    /// <returns>The position of the oldest message in the log.</returns>
    public async Task<long> UpdateAsync(
        Dictionary<MessageId, KeptMessage> messages, IEnumerable<AwaitedGroup> groups, CancellationToken cancellation)
    {
        var (first, end) = await _log.GetBoundsAsync(cancellation).ConfigureAwait(false);
        var known = Math.Max(first, _readUpTo ?? end);
        var recordsFrom = known;
        var wanted = messages.Values.Where(one => one.Logged is null).Select(one => one.Id).ToHashSet();
        await SearchAsync(wanted, known, end, OnFound, cancellation).ConfigureAwait(false);
        wanted.RemoveWhere(id => messages[id].IsSearched);
        await SearchAsync(wanted, first, known, OnFound, cancellation).ConfigureAwait(false);
        // A completion record follows its message in the log, so the search for records normally starts at the earliest
        // message just found. A group can also complete its dead-lettered or postponed copy of a message that retention
        // has deleted from the log. If a message was not found, search the whole log for records.
        if (wanted.Count > 0) recordsFrom = first;
        var groupIds = groups.Select(group => group.Id).ToHashSet();
        if (messages.Count > 0)
            await ReadAsync(
                new(recordsFrom, end) { Topic = LogRouter.RecordTopic }, record => Apply(record, messages, groupIds),
                cancellation).ConfigureAwait(false);
        foreach (var id in wanted) messages[id].IsSearched = true;
        _readUpTo = end;
        return first;

        void OnFound(FloodMessage message)
        {
            var kept = messages[message.Id];
            kept.Logged = new LoggedMessage(kept.Topic, message.Position, message.SequenceId(), message.Appended);
            recordsFrom = Math.Min(recordsFrom, message.Position);
        }
    }

    private static void Apply(
        FloodMessage record, Dictionary<MessageId, KeptMessage> messages, HashSet<string> groupIds)
    {
        if (LoggedRecord.Read(record, groupIds.Contains) is not { } read) return;
        // A member may reach a cancelled job much later, or never. Until then, its row would survive a loss of the
        // stores, and the request would not.
        foreach (var id in read.Content is CancellationRequested request ? [request.Id] : read.Finished)
            messages.GetValueOrDefault(id)?.OnFinished(read.GroupId);
    }

    /// <summary>
    /// Searches the log backwards from <c>before</c> to <c>first</c> for the wanted messages. Each message that is
    /// found is removed from <c>wanted</c>, and passed to <c>onFound</c>.
    /// </summary>
    private async Task SearchAsync(
        HashSet<MessageId> wanted, long first, long before, Action<FloodMessage> onFound,
        CancellationToken cancellation)
    {
        for (long window = FirstWindow; wanted.Count > 0 && before > first; window *= 2)
        {
            var from = Math.Max(first, before - window);
            await ReadAsync(
                new(from, before) { Wanted = wanted },
                message =>
                {
                    if (wanted.Remove(message.Id)) onFound(message);
                },
                cancellation).ConfigureAwait(false);
            before = from;
        }
    }

    private async Task ReadAsync(LogRangeQuery query, Action<FloodMessage> onMessage, CancellationToken cancellation)
    {
        while (query.From < query.Before)
        {
            var page = await _log.ReadPageAsync(query with { IsSearch = true }, cancellation).ConfigureAwait(false);
            foreach (var message in page.Messages) onMessage(message);
            query = query with { From = page.Next > query.From ? page.Next : query.Before };
        }
    }
}
