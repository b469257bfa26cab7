using FloodActors.Groups;
using FloodActors.Groups.Records;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Decides whether this node may handle a message that came from one particular outbox. Only the flood (the set of
/// linked nodes) that holds the <see cref="OutboxLease"/> may do so, or any flood while nobody holds the lease. If the
/// lease's current holder is in this flood, and has published the message since acquiring the lease, no query is
/// needed. Otherwise this class checks that the message's outbox row still exists, because another flood may have
/// finished or cancelled the message, and deleted the row.
/// </summary>
internal sealed class OutboxFence(OutboxLease lease, OutboxDatabase database, string name, ILogger logger)
    : IOutboxFence
{
    /// <summary>
    /// A query for whether a row exists reads this many ids, starting at that row's id. Messages arrive roughly in the
    /// order of their rows, so the cached ids also answer the checks of the following messages.
    /// </summary>
    private const int IdsPerQuery = 1000;

    private const long CacheMs = 1000;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    private volatile Cached<HashSet<long>> _existing = new([], ReadAt: default);
    private volatile Cached<List<RememberedGroup>> _groups = new([], ReadAt: default);
    private long _warnedInTerm = -1;
    private bool _isFailing;

    public bool IsWorking => lease.View?.IsWorking(LeaseClock.Now) == true;

    public bool IsExcluded => lease.View?.IsExcluded(LeaseClock.Now) != false;

    public bool IsStandby => lease.View?.IsFresh(LeaseClock.Now) == true && IsExcluded;

    public string Description => (lease.View is { } view && view.IsFresh(LeaseClock.Now) ? view : null) switch
    {
        null => $"This instance has not been able to read the lease of {name}, and does not work for that database.",
        { IsAvailable: true } => $"No instance holds the lease of {name}.",
        { IsInThisFlood: true, Holder: { } holder } =>
            $"This flood works for the database of {name}. The instance {OutboxLease.NameOf(holder)} holds the lease.",
        var other => $"The instance {OutboxLease.NameOf(other.Holder!)} holds the lease of {name}. This instance "
            + "has no link to it, and only writes rows.",
    };

    public async ValueTask<FenceVerdict> CheckAsync(KeptRowMark mark, PendingDelivery? delivery)
    {
        // Wait briefly for the first read of the lease. Without it, this method must answer Withhold, so the first
        // messages after the process starts would be delayed until their next check.
        if (!lease.Known.IsCompleted)
            await lease.Known.WaitAsync(QueryTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (lease.View is not { } view) return FenceVerdict.Withhold;
        if (mark.Row.Outbox != lease.Outbox) return FenceVerdict.Deliver;
        if (!view.IsFresh(LeaseClock.Now)) return FenceVerdict.Withhold;
        if (view.IsInThisFlood && view.Holder!.Term == mark.Term) return FenceVerdict.Deliver;
        try
        {
            if (!await IsFinishedAsync(mark, delivery).ConfigureAwait(false))
                return IsExcluded ? FenceVerdict.Withhold : FenceVerdict.Deliver;
        }
        // The provider, the application's interceptors and its context may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!Interlocked.Exchange(ref _isFailing, true)) logger.RowCheckFailed(name, OutboxMonitor.Describe(e));
            return FenceVerdict.Withhold;
        }
        var term = view.Holder?.Term ?? 0;
        if (Interlocked.Exchange(ref _warnedInTerm, term) != term) logger.FirstRowSkipped(mark.Row.Id, name);
        else logger.RowSkipped(mark.Row.Id, name);
        return FenceVerdict.Skip;
    }

    public async Task<JobScheduleDto?> ReadScheduleAsync(string job, CancellationToken cancellation) =>
        (await database.UseAsync(table => RecurringProgressSaver.ReadAsync(table, job, cancellation))
            .ConfigureAwait(false)).Value;

    private async ValueTask<bool> IsFinishedAsync(KeptRowMark mark, PendingDelivery? delivery)
    {
        var (id, now) = (mark.Row.Id, LeaseClock.Now);
        // Use the cached ids and groups only to conclude that a message is unfinished. Concluding that it is finished
        // needs a new query, because a row that the cache lacks may have been committed after the cache was filled.
        if (_existing.FreshAt(now)?.Contains(id) == true) return false;
        if (_groups.FreshAt(now) is { } groups && !HasWaited(groups, mark, delivery)) return false;
        var isFinished = await database.UseAsync(async table =>
        {
            if (delivery is not null)
            {
                var current = await RememberedGroups.ReadAsync(table, CancellationToken.None).ConfigureAwait(false);
                _groups = new(current, now);
                if (!HasWaited(current, mark, delivery)) return false;
            }
            var ids = await table.ReadAsync(
                rows => rows.Select(row => row.Id).Where(one => one >= id).OrderBy(one => one).Take(IdsPerQuery)
                    .ToHashSetAsync(),
                CancellationToken.None).ConfigureAwait(false);
            _existing = new(ids, now);
            return !ids.Contains(id)
                && await MarkerRow.PrecedesAsync(table, id, CancellationToken.None).ConfigureAwait(false);
        }).WaitAsync(QueryTimeout).ConfigureAwait(false);
        _isFailing = false;
        return isFinished;
    }

    /// <summary>
    /// Returns whether the message's row could have been deleted only after the delivery's consumer group had finished
    /// the message. Only then does a missing row justify skipping the message. The group must have been in the
    /// database's list by the time the message was published, or by the time its relay acquired the lease
    /// (<c>mark.Term</c>), whichever is later. A group that was listed afterwards must still get the old messages in
    /// the log, although their rows are gone. The result is true if there is no delivery, which means that the
    /// scheduler is checking a due message before publishing it.
    /// </summary>
    private static bool HasWaited(List<RememberedGroup> groups, KeptRowMark mark, PendingDelivery? delivery)
    {
        if (delivery is not { } pending) return true;
        var keptAt = Math.Max(mark.Term, pending.PublishedAt?.ToUnixTimeMilliseconds() ?? 0);
        return groups.Exists(group => group.Name == pending.Group && group.SinceUnixMs <= keptAt);
    }

    private sealed record Cached<T>(T Value, MonotonicAndWallTime ReadAt)
        where T : class
    {
        public T? FreshAt(MonotonicAndWallTime now) =>
            LeaseClock.LongestElapsedMs(ReadAt, now) < CacheMs ? Value : null;
    }
}
