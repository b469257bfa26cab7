using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>
/// Draws faults, and lets the flood recover after each one. In the <see cref="CommonFaults"/>, an erased disk therefore
/// never has the only copy of a message.
/// </summary>
internal sealed class FaultInjector(
    LedgerDeployment deployment, TransferGenerator generator, Random random, Action<string> log)
{
    /// <summary>The faults that every outbox must survive.</summary>
    public Func<Task>[] CommonFaults =>
    [
        () => KillAsync(HandlerPoint.AfterCommit, erasesDisk: false),
        () => KillAsync((HandlerPoint)random.Next(2), erasesDisk: true),
        FreezeAsync, PartitionAsync, CrashDatabaseAsync, SkewClocksAsync,
    ];

    /// <summary>Injects each of the faults once.</summary>
    public async Task RunRoundAsync(Func<Task>[] faults)
    {
        random.Shuffle(faults);
        foreach (var fault in faults)
        {
            await LastAsync(0, 1000);
            await fault();
            await WaitForRecoveryAsync();
        }
    }

    /// <summary>
    /// Sets every clock. A replica that schedules gets the fastest one, because otherwise the versions of both such
    /// replicas would follow a third node's clock, and agree.
    /// </summary>
    public Task SkewClocksAsync()
    {
        var fastest = deployment.Payments[random.Next(deployment.Payments.Count)];
        foreach (var replica in deployment.Replicas)
        {
            var seconds = replica == fastest ? random.Next(1, 4) : -random.Next(4);
            log($"Fault: the clock of {replica.Name} is wrong by {seconds} s");
            replica.Clock.SetOffset(seconds);
        }
        return Task.CompletedTask;
    }

    /// <summary>
    /// Waits until all replicas are linked, and a new transfer has passed through both services. Also waits until two
    /// new reminders are cancelled in time, so that the next fault meets cancellations however slow the machine is.
    /// </summary>
    public async Task WaitForRecoveryAsync()
    {
        await LedgerDeployment.WaitForLinksAsync(deployment.Replicas, deployment.Replicas.Count - 1);
        var lastId = generator.LastId;
        await using var db = deployment.OpenPayments();
        await LedgerDeployment.WaitUntilAsync(
            () => db.Confirmations.AnyAsync(row => row.TransferId > lastId), $"a transfer after {lastId} is confirmed");
        var cancelled = db.Transfers.Where(transfer => transfer.Id > lastId
            && transfer.RemindAfter == generator.LateReminder
            && db.Cancellations.Any(row => row.TransferId == transfer.Id));
        await LedgerDeployment.WaitUntilAsync(
            async () => await cancelled.CountAsync() >= 2, $"two reminders after {lastId} are cancelled in time");
    }

    /// <summary>Kills all replicas at once, one of them in a handler, and restarts them with empty disks.</summary>
    public async Task LoseAllStoresAsync()
    {
        var point = (HandlerPoint)random.Next(2);
        var victim = await HoldVictimAsync(point);
        log($"Fault: all replicas are killed, {victim.Name} at {point}, and lose their disks");
        await ReplaceAsync(deployment.Replicas, deployment.StartAsync);
    }

    /// <summary>
    /// Replaces two replicas with new ones that have no link. The other two freeze for longer than a lease lasts, so
    /// the new ones take over. The old flood then continues beside them, and takes over again when they are replaced.
    /// </summary>
    public async Task UnlinkAsync()
    {
        var (unlinked, linked) = (deployment.Isolable, deployment.Replicas.Except(deployment.Isolable).ToList());
        log($"Fault: {string.Join(" and ", unlinked.Select(replica => replica.Name))} start empty and without links");
        foreach (var replica in unlinked) replica.Network.Pause();
        await ReplaceAsync(unlinked, deployment.StartUnlinkedAsync);
        await LastAsync(0, 3000);
        log("Fault: the other replicas are frozen");
        foreach (var replica in linked) await replica.SetFrozenAsync(true);
        await LastAsync(2 * ReplicaProgram.Lease.DurationMs, 3 * ReplicaProgram.Lease.DurationMs);
        foreach (var replica in linked) await replica.SetFrozenAsync(false);
        await LastAsync(3000, 6000);
        log("Fault: the unlinked replicas are killed, and lose their disks");
        await ReplaceAsync(unlinked, replica =>
        {
            replica.Network.Resume();
            return deployment.StartAsync(replica);
        });
    }

    private static async Task ReplaceAsync(IReadOnlyList<Replica> replicas, Func<Replica, Task> start)
    {
        await Task.WhenAll(replicas.Select(replica => replica.KillAsync()));
        foreach (var replica in replicas) replica.EraseDisk();
        await Task.WhenAll(replicas.Select(start));
    }

    private async Task KillAsync(HandlerPoint point, bool erasesDisk)
    {
        var victim = await HoldVictimAsync(point);
        await LastAsync(0, 300);
        log($"Fault: {victim.Name} is killed at {point}, and {(erasesDisk ? "loses" : "keeps")} its disk");
        await victim.KillAsync();
        if (erasesDisk) victim.EraseDisk();
        await LastAsync(0, 2000);
        await deployment.StartAsync(victim);
    }

    /// <summary>Freezes a process in a handler's transaction, until the others have given up on it.</summary>
    private async Task FreezeAsync()
    {
        var victim = await HoldVictimAsync(HandlerPoint.BeforeCommit);
        log($"Fault: {victim.Name} is frozen");
        await victim.SetFrozenAsync(true);
        await LedgerDeployment.WaitForLinksAsync(deployment.Replicas.Except([victim]), deployment.Replicas.Count - 2);
        await LastAsync(2000, 5000);
        await victim.SetFrozenAsync(false);
        await victim.AskAsync(new Command.Release());
    }

    /// <summary>
    /// Leaves two replicas alone, and two together. All keep their database. The order of a schedule's changes is not
    /// guaranteed if several sides have two stores.
    /// </summary>
    private async Task PartitionAsync()
    {
        log($"Fault: {string.Join(" and ", deployment.Isolable.Select(replica => replica.Name))} are each cut off");
        foreach (var replica in deployment.Isolable) replica.Network.Pause();
        await LedgerDeployment.WaitForLinksAsync(deployment.Isolable, 0);
        await LastAsync(3000, 6000);
        foreach (var replica in deployment.Isolable) replica.Network.Resume();
    }

    private async Task CrashDatabaseAsync()
    {
        log("Fault: the database server crashes");
        await deployment.Postgres.CrashAsync();
        await LastAsync(0, 3000);
        await deployment.Postgres.ResumeAsync();
    }

    /// <summary>Passes over a replica that has no work, as when an earlier fault has put it on standby.</summary>
    private async Task<Replica> HoldVictimAsync(HandlerPoint point)
    {
        var (replicas, turn) = (deployment.Replicas, random.Next(deployment.Replicas.Count));
        await LedgerDeployment.WaitUntilAsync(
            async () => await replicas[++turn % replicas.Count].AskAsync(new Command.Hold(point)) is [1],
            $"a handler is held at {point}");
        return replicas[turn % replicas.Count];
    }

    /// <summary>Lets the present state last for a while.</summary>
    private Task LastAsync(int minMs, int maxMs) => Task.Delay(random.Next(minMs, maxMs));
}
