using System.Diagnostics;
using System.Runtime.ExceptionServices;
using FloodActors.Groups;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Runs an outbox on one instance: joins the relay's singleton task, and measures the table. After a failure, the
/// instance leaves the task until its database answers again, so the relay moves to an instance that can work.
/// </summary>
/// <remarks>
/// Every instance measures, so that waiting rows are also reported while no relay runs. The poll and the measurements
/// of all instances add up to less than one query a second. With <c>KeepUntilFinished</c>, every instance also polls
/// the <see cref="OutboxLease"/>, which lets only one flood handle the outbox's work.
/// </remarks>
internal sealed class OutboxService<TContext>(IServiceProvider root, string floodName, FloodOutboxOptions options)
    : IOutboxStatus
    where TContext : DbContext
{
    private static readonly string Name = typeof(TContext).Name;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MeasureIntervalPerMember = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StopTimeoutWithLease = TimeSpan.FromSeconds(5);
    private static readonly RetryBackoff Backoff = new() { Max = TimeSpan.FromSeconds(5) };

    private readonly OutboxMonitor _monitor = new(Name, root.GetRequiredService<ILogger<IFloodOutbox>>());
    private readonly OutboxUsageChecker _usage = new(Name, root.GetRequiredService<ILogger<IFloodOutbox>>());
    private readonly OutboxDatabase _database = new(() => OutboxTable.OpenAsync<TContext>(root));
    private volatile Origin? _writer;

    public static string Description => $"The outbox of {Name}";

    public FloodName FloodName { get; } = floodName;

    public bool KeepsRows => options.KeepUntilFinished;

    public IOutboxFence? Fence => Keeping?.Fence;

    public string? Problem => _monitor.FindProblem(isPaused: Relay?.Pause is not null);

    public RelayWaker Waker { get; } = new();

    public PublishFilterRunner Filters { get; } = root.GetRequiredService<PublishFilterRunner>();

    public OutboxUsageChecker Usage => _usage;

    /// <summary>
    /// The node that new rows name as their writer. It is null until this instance is a member of the relay's task,
    /// because only then is the relay certain to know the node.
    /// </summary>
    public Origin? Writer => _writer;

    /// <summary>The flood, which starts on the first access.</summary>
    public Flood Flood => field ??=
        root.GetRequiredService<RunningHandlers>().FloodOf(floodName, Description)
            is { Settings.MessageId: MessageIdMode.Content } flood
            ? flood
            : throw new FloodConfigurationException(
                $"{Description} needs flood.message-id = content, because sequence ids cannot recognize a row that is "
                + "published again. Change the setting on all nodes, or give the outbox its own named flood.");

    /// <summary>
    /// The service that keeps published rows until their messages are handled; null unless the outbox has
    /// <c>KeepUntilFinished</c>. The lazy creation needs no lock, because the host first reads this property during
    /// startup, before any handler runs.
    /// </summary>
    private KeptRowService? Keeping =>
        KeepsRows ? field ??= new KeptRowService(root, Flood, _database, Name, _monitor) : null;

    private ILogger Logger => _monitor.Logger;

    private GroupStatus? Relay => Flood.GetLocalGroups().FirstOrDefault(group => group.Name == Waker.RelayName);

    /// <summary>Checks the settings and the model. The host starts without waiting for the database.</summary>
    public async Task<StopHandler> StartAsync()
    {
        _usage.Configured = await ReadConfiguredAddressAsync().ConfigureAwait(false);
        Flood.NotifyOutbox();
        Waker.Start(Flood);
        var (stopping, abandoning) = (new CancellationTokenSource(), new CancellationTokenSource());
        var running = Task.Run(() => RunAsync(stopping.Token, abandoning.Token));
        _monitor.StartMetrics(Flood);
        return async deadline =>
        {
            if (Keeping is { } keeping && Relay?.Members.Count == 1)
                await keeping.WhenConsumersHaveStoppedAsync(deadline).ConfigureAwait(false);
            _monitor.StopMetrics();
            // Do not wait for the cancellation's callbacks, in which a driver may contact an unreachable database.
            _ = stopping.CancelAsync();
            // An unfinished batch is safe to repeat, so a database that does not answer gets little time.
            abandoning.CancelAfter(KeepsRows ? StopTimeoutWithLease : StopTimeout);
            // With KeepUntilFinished, ignore the host's shutdown deadline, which may already have passed while the host
            // waited for a running job. This instance still needs time to release its lease in the outbox's database.
            // Otherwise no other instance could publish rows until that lease had expired.
            using (KeepsRows ? default : deadline.Register(abandoning.Cancel)) await running.ConfigureAwait(false);
        };
    }

    public void AddHealthData(Dictionary<string, object> data) => _monitor.AddHealthData(data);

    public async Task<string?> FindUnfinishedWorkAsync(CancellationToken cancellation)
    {
        if (Relay?.Pause is not null) return null;
        if (Keeping?.IsTakingOver == true) return Problem ?? $"the outbox of {Name} is taking over its kept rows";
        var hasUnpublishedRows = await _database.UseAsync(table => table.ReadAsync(
            rows => rows.AnyAsync(
                row => row.KeptBy == FloodOutboxMessage.NoRelay || row.KeptBy >= WaitMark.First, cancellation),
            cancellation)).ConfigureAwait(false);
        return hasUnpublishedRows ? Problem ?? $"the outbox of {Name} has unpublished rows" : null;
    }

    private async Task<DatabaseAddress> ReadConfiguredAddressAsync()
    {
        try
        {
            return await _database.UseAsync(table =>
            {
                if (KeepsRows) _ = table.State;
                return Task.FromResult(table.ConfiguredAddress);
            }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (FloodConfigurationException or OutOfMemoryException))
        {
            throw new FloodConfigurationException(
                $"{Description} cannot create its context. The relay resolves {Name} outside any request, so register "
                + $"it, and let it work without a current user or tenant. The cause: {e.Message}",
                e);
        }
    }

    private async Task RunAsync(CancellationToken stopping, CancellationToken abandoning)
    {
        while (IsRunning())
        {
            try
            {
                await ParticipateAsync(stopping, abandoning).ConfigureAwait(false);
            }
            // The provider, the application's interceptors and its context may throw any exception.
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // A provider reports a cancelled statement with an exception of its own.
                if (!IsRunning()) return;
                await Task.Delay(Backoff.DelayAfter(_monitor.OnFailure(e)), stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        bool IsRunning() => !stopping.IsCancellationRequested && !Flood.Completion.IsCompleted;
    }

    /// <summary>Takes part in the singleton task, and throws when the host stops or anything fails.</summary>
    private async Task ParticipateAsync(CancellationToken stopping, CancellationToken abandoning)
    {
        var identity = await QueryAsync(async table =>
        {
            await table.PrepareForPollsAsync(stopping).ConfigureAwait(false);
            return await GetIdentityAsync(table).ConfigureAwait(false);
        }).ConfigureAwait(false);
        if (Keeping is not null)
            await Keeping.JoinAsync(identity, stopping).WaitAsync(abandoning).ConfigureAwait(false);
        var self = await Flood.GetOriginAsync().ConfigureAwait(false);
        var task = Waker.RelayName = $"outbox-{Name[..Math.Min(Name.Length, 64)]}-{identity:x16}";
        var relayFailure = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var participation = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var leave = await ConsumerGroupStarter.StartSingletonAsync(
            joining => Flood.RunSingletonAsync(
                task, run => RelayAsync(identity, self, relayFailure, run.Cancellation), null, joining),
            task, Logger).ConfigureAwait(false);
        var watching = WatchLeaseAsync();
        try
        {
            while (true)
            {
                await MeasureAsync().ConfigureAwait(false);
                if (Relay?.State == GroupState.Active) _writer = self;
                var pause = Task.Delay(Math.Max(1, Relay?.Members.Count ?? 1) * MeasureIntervalPerMember, stopping);
                await Task.WhenAny(relayFailure.Task, pause).Unwrap().ConfigureAwait(false);
                if (relayFailure.Task.IsCompleted)
                    ExceptionDispatchInfo.Throw(await relayFailure.Task.ConfigureAwait(false));
                // Report success only after the pause, by which time a relay that can read but not delete has failed.
                _monitor.OnSuccess();
            }
        }
        finally
        {
            _ = participation.CancelAsync();
            await leave(abandoning).ConfigureAwait(false);
            await watching.ConfigureAwait(false);
        }

        Task<T> QueryAsync<T>(Func<OutboxTable, Task<T>> query) => _database.UseAsync(query).WaitAsync(abandoning);

        async Task WatchLeaseAsync()
        {
            try
            {
                if (Keeping is { } keeping) await keeping.Lease.WatchAsync(participation.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                relayFailure.TrySetResult(e);
            }
        }

        async Task<long> GetIdentityAsync(OutboxTable table)
        {
            var value = await table.GetIdentityAsync(stopping).ConfigureAwait(false);
            _usage.Connected = table.ConnectedAddress;
            return value;
        }

        async Task MeasureAsync()
        {
            try
            {
                _monitor.OnMeasured(
                    await QueryAsync(table => table.MeasureAsync(KeepsRows, stopping)).ConfigureAwait(false));
            }
            catch (Exception e) when (e is not OutOfMemoryException && !stopping.IsCancellationRequested)
            {
                // The instance leaves the task only if the database fails the cheapest query too.
                await QueryAsync(GetIdentityAsync).ConfigureAwait(false);
                _monitor.OnMeasurementFailed(e);
            }
        }
    }

    private async Task RelayAsync(
        long identity, Origin self, TaskCompletionSource<Exception> failure, CancellationToken cancellation)
    {
        // Keep the statements out of the singleton task's span, whose trace would otherwise grow for days.
        Activity.Current = null;
        try
        {
            await using var listening = (await Waker.ListenAsync(Flood).ConfigureAwait(false)).ConfigureAwait(false);
            if (Keeping is { } keeping)
            {
                await keeping.RunAsync((keeper, term) => RelayRowsAsync(identity, keeper, term), cancellation)
                    .ConfigureAwait(false);
                return;
            }
            var presence = await Flood.Services.PresenceAsync().ConfigureAwait(false);
            _monitor.ForeignRows = new ForeignRowDetector(
                presence, self.Incarnation, Flood.TestClock ?? TimeProvider.System, Name, Logger);
            await RelayRowsAsync(identity, keeper: null, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (cancellation.IsCancellationRequested) return;
            failure.TrySetResult(e);
            // Returning would start another run before this instance has left the task.
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            _monitor.ForeignRows = null;
        }
    }

    private async Task RelayRowsAsync(long identity, RowKeeper? keeper, CancellationToken cancellation)
    {
        var table = await _database.OpenAsync().ConfigureAwait(false);
        await using var closing = table.ConfigureAwait(false);
        table.Token = keeper?.Token;
        var relay = new OutboxRelay(
            Flood, Name, new ScheduleRowSequencer(Flood, identity), _monitor.ForeignRows, keeper, Logger);
        while (true)
        {
            using var unsampled = OutboxTable.StartUnsampledActivity();
            var hasMore = keeper?.AcceptsRows != false
                && await (keeper?.InTurnAsync(RelayBatchAsync, cancellation) ?? RelayBatchAsync())
                    .ConfigureAwait(false);
            _monitor.OnSuccess();
            if (!hasMore) await Waker.WaitAsync(PollInterval, cancellation).ConfigureAwait(false);
        }

        Task<bool> RelayBatchAsync() => relay.RelayAsync(table, cancellation);
    }
}
