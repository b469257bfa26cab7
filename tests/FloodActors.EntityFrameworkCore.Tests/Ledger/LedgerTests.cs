using System.Diagnostics;
using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>Runs two services under faults, and judges their databases. See docs/internals/simulator.md.</summary>
[Trait("Tier", "Integration")]
public sealed class LedgerTests(ITestOutputHelper output) : InFolder
{
    private readonly Stopwatch _elapsed = Stopwatch.StartNew();

    [LedgerFact]
    public async Task Every_committed_transfer_has_exactly_its_effects_or_is_a_dead_letter()
    {
        var (summary, violations) = await RunAsync(keepsRows: false, faults => faults.CommonFaults);
        Assert.True(violations.Count == 0, $"{summary}\n{string.Join('\n', violations)}");
    }

    [LedgerFact]
    public async Task Kept_rows_also_survive_the_loss_of_all_stores_and_unlinked_instances()
    {
        var (summary, violations) = await RunAsync(
            keepsRows: true, faults => [.. faults.CommonFaults, faults.LoseAllStoresAsync, faults.UnlinkAsync]);
        Assert.True(violations.Count == 0, $"{summary}\n{string.Join('\n', violations)}");
    }

    [LedgerFact]
    public async Task Loss_of_all_stores_loses_reminders_if_no_rows_are_kept()
    {
        // The loss comes twice, because the first may meet only reminders that are cancelled.
        var (_, violations) =
            await RunAsync(keepsRows: false, faults => [faults.LoseAllStoresAsync, faults.LoseAllStoresAsync]);
        Assert.Contains(violations, violation => violation.EndsWith("has 0 reminders.", StringComparison.Ordinal));
    }

    internal static int? Setting(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text) : null;

    private async Task<(string Summary, List<string> Violations)> RunAsync(
        bool keepsRows, Func<FaultInjector, Func<Task>[]> chooseFaults)
    {
        var seed = Setting("FLOOD_LEDGER_SEED") ?? Random.Shared.Next();
        var length = TimeSpan.FromMinutes(Setting("FLOOD_LEDGER_MINUTES") ?? 0);
        Log($"FLOOD_LEDGER_SEED={seed}");
        var (random, lateReminder) = (new Random(seed), length + TimeSpan.FromHours(1));
        await using var deployment = await LedgerDeployment.CreateAsync(Folder, random, Log, keepsRows);
        // The run with kept rows lasts about twice as long, and has the same number of transfers.
        var generator = new TransferGenerator(deployment.Payments, lateReminder, clients: keepsRows ? 2 : 4);
        await RunFaultsAsync(deployment, generator, chooseFaults, random, length);

        // The late reminders become due only when every cancellation has arrived, however slow the machine is.
        await SettleAsync(deployment);
        var early = LedgerJudge.FindEarlyReminders(await LedgerHistory.ReadAsync(deployment), lateReminder);
        Log("The clocks pass the due times of all reminders");
        foreach (var replica in deployment.Replicas) replica.Clock.SetOffset(2 * (long)lateReminder.TotalSeconds);
        await SettleAsync(deployment);

        var history = await LedgerHistory.ReadAsync(deployment);
        var (summary, violations) = LedgerJudge.Judge(history, lateReminder);
        violations.AddRange(early);
        Log(summary);
        if (keepsRows && violations.Count == 0) await WaitUntilOnlyKeptAsync(deployment, history.DeadLetters.Count);
        return ($"FLOOD_LEDGER_SEED={seed}: {summary}", violations);
    }

    private static async Task WaitUntilOnlyKeptAsync(LedgerDeployment deployment, int deadLetters)
    {
        await using var payments = deployment.OpenPayments();
        await using var accounts = deployment.OpenAccounts();
        await LedgerDeployment.WaitUntilAsync(
            async () => (await CountAsync(payments), await CountAsync(accounts)) == (deadLetters, 0),
            $"only the rows of the {deadLetters} dead letters are left");

        static Task<int> CountAsync(DbContext db) =>
            db.Set<FloodOutboxMessage>().CountAsync(row => row.KeptBy != FloodOutboxMessage.Marker);
    }

    /// <summary>Waits until two passes over all replicas find no work, since work passes between them.</summary>
    private static async Task SettleAsync(LedgerDeployment deployment)
    {
        await using var payments = deployment.OpenPayments();
        await using var accounts = deployment.OpenAccounts();
        var (lastEffects, quietPasses) = (0, 0);
        await LedgerDeployment.WaitUntilAsync(IsSettledAsync, "all rows are relayed, and the flood is idle");

        async Task<bool> IsSettledAsync()
        {
            var hasRows = await payments.Set<FloodOutboxMessage>().AnyAsync(row => row.KeptBy >= 0)
                || await accounts.Set<FloodOutboxMessage>().AnyAsync(row => row.KeptBy >= 0);
            await LedgerDeployment.WaitForLinksAsync(deployment.Replicas, deployment.Replicas.Count - 1);
            await Task.WhenAll(deployment.Replicas.Select(replica => replica.AskAsync(new Command.Drain())));
            var effects = await accounts.Credits.CountAsync() + await payments.Confirmations.CountAsync()
                + await payments.Reminders.CountAsync();
            (quietPasses, lastEffects) = (hasRows || effects != lastEffects ? 0 : quietPasses + 1, effects);
            return quietPasses == 2;
        }
    }

    private async Task RunFaultsAsync(
        LedgerDeployment deployment, TransferGenerator generator, Func<FaultInjector, Func<Task>[]> chooseFaults,
        Random random, TimeSpan length)
    {
        var faults = new FaultInjector(deployment, generator, random, Log);
        await faults.SkewClocksAsync();
        await LedgerDeployment.AwaitFirstStartAsync(deployment.StartAsync());
        using var finish = new CancellationTokenSource();
        var clients = generator.RunAsync(random, finish.Token);
        try
        {
            await faults.WaitForRecoveryAsync();
            do await faults.RunRoundAsync(chooseFaults(faults));
            while (_elapsed.Elapsed < length);
        }
        finally
        {
            await finish.CancelAsync();
        }
        await clients;
    }

    private void Log(string line) => output.WriteLine($"{_elapsed.Elapsed.TotalSeconds,6:F1} {line}");
}
