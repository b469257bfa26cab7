using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The limits of an outbox with <c>KeepUntilFinished</c>. Only tests register other values.</summary>
/// <param name="Lease">
/// The timing of the <see cref="OutboxLease"/>, which lets only one flood handle the outbox's work.
/// </param>
/// <param name="MaxRowsPerTopic">
/// The most published rows of one topic that <see cref="KeptRowTracker"/> tracks in memory.
/// </param>
/// <param name="MaxUnsweptRows">
/// The most published rows that may be queued in memory for the next sweep, the periodic pass that deletes finished
/// rows. The relay pauses at this limit.
/// </param>
internal sealed record KeptRowLimits(LeaseTiming Lease, int MaxRowsPerTopic = 50_000, int MaxUnsweptRows = 100_000);

/// <summary>
/// Implements <c>KeepUntilFinished</c> on one instance: a published row stays in the table until every consumer group
/// of its topic has finished the message. Only the instance that holds a lease in the outbox's database runs the relay,
/// so that only one flood (a set of linked nodes) handles the outbox's messages. Whenever this instance acquires the
/// lease, the service republishes the rows whose messages its flood lacks. It also runs the relay, and a loop that
/// deletes finished rows.
/// </summary>
internal sealed class KeptRowService
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastSweepTimeout = TimeSpan.FromSeconds(3);

    private readonly Flood _flood;
    private readonly OutboxDatabase _database;
    private readonly string _name;
    private readonly OutboxMonitor _monitor;
    private readonly KeptRowLimits _limits;
    private readonly List<GroupNameDto> _registered;
    private volatile bool _isRestoring;

    public KeptRowService(
        IServiceProvider root, Flood flood, OutboxDatabase database, string name, OutboxMonitor monitor)
    {
        (_flood, _database, _name, _monitor) = (flood, database, name, monitor);
        _limits = root.GetService<KeptRowLimits>() ?? new(new LeaseTiming());
        _registered =
        [
            .. from one in root.GetServices<HandlerRegistration>()
               where one.FloodName == flood.Name && one.Kind is HandlerKind.Consumer or HandlerKind.RecurringJob
               select new GroupNameDto(one.DurableName!, one.Topic),
        ];
        Lease = new OutboxLease(flood, database, _limits.Lease, name, monitor.Logger);
        Fence = new OutboxFence(Lease, database, name, monitor.Logger);
    }

    public OutboxLease Lease { get; }

    public OutboxFence Fence { get; }

    /// <summary>
    /// True while this instance may be about to acquire the outbox's lease, and afterwards until it has republished the
    /// rows whose messages its flood lacks. The outbox must not be reported as idle during that time, because it may
    /// still publish messages even if the table has no new rows.
    /// </summary>
    public bool IsTakingOver =>
        !Lease.Known.IsCompleted || (!Fence.IsExcluded && (_isRestoring || !Fence.IsWorking));

    /// <summary>
    /// Gives <see cref="Lease"/> the outbox's identity, and adds the consumer groups of this application's handlers,
    /// except recurring jobs, to the list in the outbox's database. Whichever instance holds the lease then deletes no
    /// row that these groups still need, even if it runs a version of the application without those handlers.
    /// </summary>
    public Task JoinAsync(long outbox, CancellationToken cancellation)
    {
        Lease.Outbox = outbox;
        var groups = _registered.FindAll(one => one.Topic != RecurringJobStore.TopicOf(one.Group));
        return _database.UseAsync(table => RememberedGroups.ChangeAsync(table, groups, [], since: null, cancellation));
    }

    /// <summary>
    /// Waits during shutdown until this application's consumers and recurring jobs have stopped. The last instance of a
    /// flood calls this before it releases the lease, because another flood could otherwise acquire the lease and start
    /// the jobs that are still running here.
    /// </summary>
    public async Task WhenConsumersHaveStoppedAsync(CancellationToken deadline) => await Task.WhenAll(
        from member in _flood.Services.Members.All
        where _registered.Contains(new(member.Definition.Name, member.Definition.Topic))
        select member.Lifetime).WaitAsync(deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>
    /// Acquires the outbox's lease, and runs <c>relay</c> until the lease is lost, in an endless loop. The method ends
    /// only with an exception, such as that of a cancellation.
    /// </summary>
    public async Task RunAsync(Func<RowKeeper, CancellationToken, Task> relay, CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                _isRestoring = true;
                await Lease.HoldAsync((holder, token, term) => RunTermAsync(holder, token, relay, term), cancellation)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            _isRestoring = false;
        }
    }

    private async Task RunTermAsync(
        LeaseHolder holder, FencingToken fencing, Func<RowKeeper, CancellationToken, Task> relay,
        CancellationToken cancellation)
    {
        using var unsampled = OutboxTable.StartUnsampledActivity();
        var table = await _database.OpenAsync().ConfigureAwait(false);
        await using var closing = table.ConfigureAwait(false);
        table.Token = fencing;
        using var keeper = new RowKeeper(_flood, Lease, holder, fencing, new(_flood, _registered), _limits);
        var restorer = new KeptRowRestorer(_flood, table, Lease.Outbox);
        await MarkerRow.EnsureAsync(_flood, table, cancellation).ConfigureAwait(false);
        var hasNewest = await restorer.HasNewestAsync(cancellation).ConfigureAwait(false);
        if (!hasNewest) await RestoreAsync(cancellation).ConfigureAwait(false);
        await TaskGroup.RunAsync([token => relay(keeper, token), KeepAsync], cancellation).ConfigureAwait(false);

        async Task RestoreAsync(CancellationToken token)
        {
            var count = await restorer.RestoreAsync(isRelayWaiting: !hasNewest, token).ConfigureAwait(false);
            if (count > 0) _monitor.Logger.RowsRestored(_name, count);
        }

        async Task KeepAsync(CancellationToken token)
        {
            if (hasNewest) await RestoreAsync(token).ConfigureAwait(false);
            await restorer.RescheduleAsync(keeper, token).ConfigureAwait(false);
            _isRestoring = false;
            await keeper.LoadAsync(table, token).ConfigureAwait(false);
            await SweepAsync(keeper, table, token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Deletes finished rows every second while this instance holds the lease. One last pass runs before the lease is
    /// released, because the next flood to hold the lease would repeat the work of any finished row that remained.
    /// </summary>
    private async Task SweepAsync(RowKeeper keeper, OutboxTable table, CancellationToken term)
    {
        using var overdue = new CancellationTokenSource();
        await using var ending = term.Register(() => overdue.CancelAfter(LastSweepTimeout)).ConfigureAwait(false);
        try
        {
            for (var isLast = false; !isLast;)
            {
                isLast = term.IsCancellationRequested;
                _monitor.KeptRows = await keeper.SweepAsync(table, isLast, overdue.Token).ConfigureAwait(false);
                await Task.Delay(SweepInterval, term).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (Exception e) when (term.IsCancellationRequested && e is not OutOfMemoryException)
        {
            _monitor.Logger.LastSweepFailed(_name, OutboxMonitor.Describe(e));
        }
        finally
        {
            _monitor.KeptRows = null;
        }
        term.ThrowIfCancellationRequested();
    }
}
