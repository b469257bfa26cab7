using System.Collections.ObjectModel;
using FloodActors.Retention;
using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// The rows before the start of the log. Retention has passed them, and has left the messages that a consumer group or
/// a durable subscription still needs. This class deletes those once nobody needs them.
/// </summary>
/// <remarks>
/// A row is examined again only when an offset passes it or a group reports it as finished, so the work of a write does
/// not depend on the size of a backlog. Rows are examined in log order, so that a message goes before the record that
/// it is finished. The table <c>facts</c> holds the totals, and the positions from which the examination resumes.
/// </remarks>
internal sealed class KeptMessages(
    SqliteStoreConnection connection, StoreOpenOptions setup, SubscriberTables subscribers, MessageRowEditor rows)
{
    public const string CountFact = "kept_count";

    /// <summary>The least that examining a row counts for in a write's budget of bytes.</summary>
    private const int MinRowCost = 4 << 10;

    /// <summary>The offsets are loaded for this many positions beyond the examined row.</summary>
    private const long RuleSpan = 64 << 10;

    private static readonly string[] s_facts = [CountFact, "kept_bytes", "kept_review_from", "kept_evict_from"];

    private readonly PriorityQueue<(long From, long Before), long> _toReview = new();
    private IReadOnlyDictionary<(string, string), UnfinishedPositions> _unfinished =
        ReadOnlyDictionary<(string, string), UnfinishedPositions>.Empty;

    private IReadOnlyDictionary<(string, string), UnfinishedPositions>? _reviewed;
    private (RetentionRule Rule, long End)? _rule;
    private long[] _saved = [];
    private long _evictFrom; // the rows before this position have only messages of groups
    private (long First, long Ticks) _priorAge = (-1, 0);

    /// <summary>The position after the kept rows, which is the start of the log.</summary>
    public long End { get; private set; }

    public long Count { get; private set; }

    public long Bytes { get; private set; }

    public MessageRow? Oldest => Count > 0 ? rows.FirstIn(0, End) : null;

    public bool NeedsReview => _toReview.Count > 0;

    /// <summary>Whether a row may hold messages that only durable subscriptions need.</summary>
    public bool MayEvict => Count > 0 && _evictFrom < End;

    /// <summary>The time of the current write, in UTC ticks.</summary>
    private long WallTicks { get; set; }

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh(long end)
    {
        (_saved, End, _rule, _reviewed) = (Array.ConvertAll(s_facts, connection.Fact), end, null, null);
        // A release that knows no kept messages deletes them like any others.
        (Count, Bytes, _evictFrom) = rows.FirstIn(0, end) is null ? default : (_saved[0], _saved[1], _saved[3]);
        _toReview.Clear();
        if (_saved[2] > 0) Queue(_saved[2] - 1, end);
    }

    /// <summary>Notes which rows the batch's offsets and finished messages may have released.</summary>
    public void BeginWrite(WriteBatch writeBatch)
    {
        var unfinished = writeBatch.Unfinished ?? _unfinished;
        if (writeBatch.Subscribers.Count > 0 || unfinished != _unfinished) _rule = null;
        (WallTicks, _unfinished) = (writeBatch.At.WallTicks, unfinished);
        foreach (var (from, before) in subscribers.DrainPassed()) Queue(from, before);
        if (unfinished == _reviewed) return;
        foreach (var (group, positions) in unfinished)
            foreach (var (from, before) in positions.ReleasedSince(_reviewed?.GetValueOrDefault(group), End))
                Queue(from, before);
        _reviewed = unfinished;
    }

    /// <summary>Returns the rule for the messages before a position.</summary>
    public RetentionRule RuleBefore(long end)
    {
        if (!(_rule?.End >= end))
            _rule = (new RetentionRule(subscribers.ReadOffsets(end + RuleSpan), _unfinished), end + RuleSpan);
        return _rule!.Value.Rule;
    }

    /// <summary>Takes over the first row of the log. Returns the number of its messages that stay.</summary>
    public long Take(in MessageRow row, long next)
    {
        // A finished message may still await its review, and the record of its end must not go before it.
        var (before, keepsRecords) = (Count, NeedsReview);
        End = row.End;
        Thin(row, next, keepsRecords);
        if (keepsRecords && Count > before) Queue(row.First, row.End);
        return Count - before;
    }

    /// <summary>Deletes released messages. Returns false if the budget of bytes has run out first.</summary>
    public bool Review(long next, long budget)
    {
        while (budget > 0 && _toReview.TryDequeue(out var range, out _))
        {
            budget -= MinRowCost / 8;
            if (rows.FirstIn(rows.StartOf(range.From), range.Before) is not { } row) continue;
            if (ThinAgain(row, next).Contains(MessageNeed.Subscription)) _evictFrom = Math.Min(_evictFrom, row.First);
            budget -= Math.Max(row.Bytes, MinRowCost);
            Queue(row.End, range.Before);
        }
        return !NeedsReview;
    }

    /// <summary>
    /// Deletes the oldest messages that only durable subscriptions need, and counts them as missed. Returns false if
    /// the budget of bytes has run out while the store is too large.
    /// </summary>
    public bool Evict(long next, long budget, Func<bool> isTooLarge)
    {
        while (MayEvict && isTooLarge())
        {
            if (budget <= 0) return false;
            if (rows.FirstIn(_evictFrom, End) is not { } row)
            {
                _evictFrom = End;
                break;
            }
            budget -= Math.Max(row.Bytes, MinRowCost);
            var needs = ThinAgain(row, next);
            // If the row has been split or has shrunk, the next round takes its parts.
            if (needs.Count > 1) continue;
            if (needs.Contains(MessageNeed.Subscription)) Lose(row, next, includesGroups: false);
            _evictFrom = row.End;
        }
        return true;
    }

    /// <summary>
    /// Deletes the oldest rows that have passed <c>keep-unhandled</c>, and counts their messages as missed. Returns
    /// false if the budget of bytes has run out first.
    /// </summary>
    public bool Expire(long next, long budget, RetentionClock clock)
    {
        while (FindExpired(clock) is { } row)
        {
            if (budget <= 0) return false;
            budget -= Math.Max(row.Bytes, MinRowCost);
            if (ThinAgain(row, next) is { Count: 1 } needs && !needs.Contains(MessageNeed.None))
                Lose(row, next, includesGroups: true);
        }
        return true;
    }

    public MessageRow? FindExpired(RetentionClock clock) => Oldest is { } row
        && clock.AgeOf(row.End - 1).Ticks + PriorAgeOf(row) > Math.Max(setup.KeepFor.Ticks, setup.KeepUnhandled.Ticks)
            ? row : null;

    /// <summary>Returns how long other stores had kept a row's newest message before this one copied it.</summary>
    public long PriorAgeOf(in MessageRow row)
    {
        if (_priorAge.First != row.First)
        {
            var seconds = rows.Read(row.First)?.Min(message => message.AgeOnArrival.Seconds) ?? 0;
            _priorAge = (row.First, seconds * TimeSpan.TicksPerSecond);
        }
        return _priorAge.Ticks;
    }

    /// <summary>Deletes a row, and counts the messages that its readers have not handled as missed.</summary>
    public void DeleteUnhandled(in MessageRow row, long next, bool includesGroups)
    {
        subscribers.OnDeleting(
            row.First, row.End, includesGroups, PostponedCopies.MaxBytes(setup.KeepBytes), WallTicks);
        rows.Delete(row, next);
    }

    /// <summary>Writes the facts that have changed.</summary>
    public void Save()
    {
        if (Count == 0) _toReview.Clear();
        long[] facts = [Count, Bytes, _toReview.TryPeek(out _, out var from) ? from + 1 : 0, _evictFrom];
        for (var i = 0; i < facts.Length; i++)
            if (facts[i] != _saved[i]) connection.SetFact(s_facts[i]).Set(2, facts[i]).Run();
        _saved = facts;
    }

    private void Queue(long from, long before)
    {
        if (Count > 0 && from < Math.Min(before, End)) _toReview.Enqueue((from, Math.Min(before, End)), from);
    }

    private void Lose(in MessageRow row, long next, bool includesGroups)
    {
        DeleteUnhandled(row, next, includesGroups);
        (Count, Bytes) = (Count - row.Count, Bytes - row.Bytes);
    }

    private HashSet<MessageNeed> ThinAgain(in MessageRow row, long next)
    {
        (Count, Bytes) = (Count - row.Count, Bytes - row.Bytes);
        return Thin(row, next, keepsRecords: false);
    }

    /// <summary>
    /// Deletes a row's unneeded messages, and counts the others as kept. Each remaining row then has messages of one
    /// need. Returns the needs that the row's messages had.
    /// </summary>
    private HashSet<MessageNeed> Thin(in MessageRow row, long next, bool keepsRecords)
    {
        var rule = RuleBefore(row.End);
        HashSet<MessageNeed> found = [MessageNeed.None];
        if (rule.FirstOffset < row.End || keepsRecords)
        {
            var messages = rows.Read(row.First);
            // Nobody can tell what a damaged row holds, so it stays until every offset has passed it.
            var needs = messages is null ? [MessageNeed.Group] : rule.NeedsOf(messages, keepsRecords);
            found = [.. needs];
            if (found.Count > 1) rows.Split(messages!, needs, next);
        }
        rows.DropOldIds(next);
        if (found.Count == 1 && found.Contains(MessageNeed.None)) rows.Delete(row, next);
        else Add(row.First, row.End);
        return found;
    }

    private void Add(long from, long before)
    {
        for (; rows.FirstIn(from, before) is { } row; from = row.End)
            (Count, Bytes) = (Count + row.Count, Bytes + row.Bytes);
    }
}
