using System.IO.Hashing;
using System.Text;
using FloodActors.Presence;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Reads, acquires and renews the lease in the outbox's database, which lets only one flood (a set of linked nodes)
/// handle that outbox's work. Every instance reads the lease periodically. Only the instance that its flood has chosen
/// to run the relay tries to acquire it. <see cref="LeaseView"/> decides when the lease is valid or available.
/// </summary>
internal sealed class OutboxLease(Flood flood, OutboxDatabase database, LeaseTiming timing, string name, ILogger logger)
{
    private const string RowName = "lease";

    private readonly TaskCompletionSource _known = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private volatile LeaseView? _view;
    private volatile LeaseHolder? _self; // without a term; set by the first read
    private volatile bool _isContending;

    /// <summary>This instance's latest observation of the lease; null until the lease has been read.</summary>
    public LeaseView? View => _view;

    /// <summary>Completes when <see cref="View"/> and <see cref="Outbox"/> have values.</summary>
    public Task Known => _known.Task;

    /// <summary>
    /// The random number that identifies the outbox's database: <see cref="FloodOutboxIdentity.Value"/>.
    /// </summary>
    public long Outbox { get; set; }

    public bool IsHeld(LeaseHolder holder) =>
        _view is { } view && view.Holder == holder && view.IsFresh(LeaseClock.Now);

    /// <summary>
    /// Reads the lease periodically, except while this instance is acquiring or renewing it. Ends only with an
    /// exception.
    /// </summary>
    public async Task WatchAsync(CancellationToken cancellation)
    {
        for (; ; await Task.Delay(timing.PollMs, cancellation).ConfigureAwait(false))
            if (!_isContending) await ReadAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until this instance has acquired the lease, and then runs <c>work</c> while renewing the lease. If the
    /// lease is lost, the work is cancelled.
    /// </summary>
    /// <param name="work">Runs until its token is cancelled. The lease is released after the work has ended.</param>
    /// <param name="cancellation">Ends the wait or the work.</param>
    public async Task HoldAsync(
        Func<LeaseHolder, FencingToken, CancellationToken, Task> work, CancellationToken cancellation)
    {
        _isContending = true;
        try
        {
            var (holder, token) = await AcquireAsync(cancellation).ConfigureAwait(false);
            try
            {
                await TaskGroup.RunAsync(
                    [term => work(holder, token, term), term => RenewAsync(holder, term)], cancellation)
                    .ConfigureAwait(false);
            }
            catch (LeaseLostException)
            {
                logger.LeaseLost(name);
            }
            finally
            {
                await ReleaseAsync(holder).ConfigureAwait(false);
            }
        }
        finally
        {
            _isContending = false;
        }
    }

    private async Task<(LeaseHolder Holder, FencingToken Token)> AcquireAsync(CancellationToken cancellation)
    {
        LeaseHolder? awaited = null;
        for (; ; await Task.Delay(_view!.ContenderPollMs, cancellation).ConfigureAwait(false))
        {
            var view = await ReadAsync(cancellation).ConfigureAwait(false);
            var self = _self! with { Term = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
            if (!view.IsAvailable && view.Holder!.Incarnation != self.Incarnation)
            {
                if (view.Holder != awaited) logger.LeaseAwaited(NameOf(awaited = view.Holder), name);
            }
            else if (await TryAcquireAsync(view, self, cancellation).ConfigureAwait(false) is { } token)
            {
                logger.LeaseAcquired(name);
                return (self, token);
            }
        }
    }

    private async Task<FencingToken?> TryAcquireAsync(LeaseView view, LeaseHolder self, CancellationToken cancellation)
    {
        // Read the previous token before taking the lease. If this process freezes between the two writes below, and a
        // successor takes over meanwhile, the second write then fails instead of replacing the successor's token.
        var previous = await QueryAsync(state => FencingToken.ReadAsync(state, cancellation), cancellation)
            .ConfigureAwait(false);
        if (!await TryWriteAsync(view.Row.Version, self, cancellation).ConfigureAwait(false)) return null;
        return await QueryAsync(
            state => FencingToken.TryReplaceAsync(state, previous, self, cancellation), cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>Renews the lease periodically. Returns when another instance has taken the lease.</summary>
    private async Task RenewAsync(LeaseHolder holder, CancellationToken cancellation)
    {
        // The write below ignores cancellation. Releasing the lease is a compare-and-swap on the row's version, and
        // would fail if a cancelled renewal had changed that version without this instance learning of it.
        do await Task.Delay(timing.PollMs, cancellation).ConfigureAwait(false);
        while (_view is { } view && view.Holder == holder
            && await TryWriteAsync(view.Row.Version, holder, CancellationToken.None).ConfigureAwait(false));
        logger.LeaseLost(name);
        await ReadAsync(cancellation).ConfigureAwait(false);
    }

    private async Task ReleaseAsync(LeaseHolder holder)
    {
        try
        {
            if (_view is { } view && view.Holder == holder)
                await TryWriteAsync(view.Row.Version, holder: null, CancellationToken.None).ConfigureAwait(false);
        }
        // The database provider may throw any exception. Log it without rethrowing, because this method is called from
        // a finally block, where a new exception would hide the one that ended the work.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            logger.ReleaseFailed(name, OutboxMonitor.Describe(e));
        }
    }

    public static string NameOf(LeaseHolder holder) => UntrustedTextSanitizer.EscapeMessage(holder.Instance);

    private async Task<LeaseView> ReadAsync(CancellationToken cancellation)
    {
        _self ??= await DescribeSelfAsync().ConfigureAwait(false);
        var started = LeaseClock.Now;
        var row = await QueryAsync(
            state => state.ReadAsync(RowName, OutboxStateJson.Default.LeaseHolder, cancellation), cancellation)
            .ConfigureAwait(false);
        var isInThisFlood = row.Value is { } holder && await CanReachAsync(holder).ConfigureAwait(false);
        // Keep the current view if it comes from a concurrent read or write that began at the same time as this read,
        // or later. This read's result may be the older one.
        lock (_gate) return _view?.ReadAt.Now >= started.Now ? _view : Observe(row, isInThisFlood, started);
    }

    private async Task<bool> TryWriteAsync(long? expected, LeaseHolder? holder, CancellationToken cancellation)
    {
        var started = LeaseClock.Now;
        var version = await QueryAsync(
            state => state.TryWriteAsync(RowName, expected, holder!, OutboxStateJson.Default.LeaseHolder, cancellation),
            cancellation).ConfigureAwait(false);
        if (version is not null) Observe(new(holder, version), isInThisFlood: holder is not null, started);
        return version is not null;
    }

    private Task<T> QueryAsync<T>(Func<OutboxStateTable, Task<T>> query, CancellationToken cancellation) =>
        database.UseAsync(table => query(table.State))
            .WaitAsync(TimeSpan.FromMilliseconds(timing.DurationMs), cancellation);

    private async Task<LeaseHolder> DescribeSelfAsync()
    {
        var incarnation = (await flood.GetOriginAsync().ConfigureAwait(false)).Incarnation;
        var path = Path.Combine(Environment.CurrentDirectory, flood.Settings.StorePath);
        return new(Term: 0, incarnation, $"{PresenceService.NameOf(flood)} on {Environment.MachineName}")
        {
            Store = await flood.GetStoreIdAsync().ConfigureAwait(false),
            Place = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{Environment.MachineName}:{path}")),
        };
    }

    private async Task<bool> CanReachAsync(LeaseHolder holder) => holder.Incarnation == _self!.Incarnation
        || (await flood.Services.PresenceAsync().ConfigureAwait(false)).Incarnations().Reachable
            .Contains(PresenceService.WriterOf(new MessageId(holder.Incarnation, 0)));

    private LeaseView Observe(Versioned<LeaseHolder> row, bool isInThisFlood, MonotonicAndWallTime started)
    {
        lock (_gate)
        {
            var view = new LeaseView(row, isInThisFlood, started, Environment.TickCount64, timing);
            _view = _view is { } earlier ? view.After(earlier) : view.AtStartOf(_self!);
            _known.TrySetResult();
            return _view;
        }
    }
}
