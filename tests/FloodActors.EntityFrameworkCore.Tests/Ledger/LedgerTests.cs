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
        var seed = Setting("FLOOD_LEDGER_SEED") ?? Random.Shared.Next();
        var length = TimeSpan.FromMinutes(Setting("FLOOD_LEDGER_MINUTES") ?? 0);
        Log($"FLOOD_LEDGER_SEED={seed}");
        var (random, lateReminder) = (new Random(seed), length + TimeSpan.FromHours(1));
        await using var deployment = await LedgerDeployment.CreateAsync(Folder, random, Log);
        await RunFaultsAsync(deployment, new TransferGenerator(deployment.Payments, lateReminder), random, length);

        // The late reminders become due only when every cancellation has arrived, however slow the machine is.
        await SettleAsync(deployment);
        Log("The clocks pass the due times of all reminders");
        foreach (var replica in deployment.Replicas) replica.Clock.SetOffset(2 * (long)lateReminder.TotalSeconds);
        await SettleAsync(deployment);

        var (summary, violations) = LedgerJudge.Judge(await LedgerHistory.ReadAsync(deployment), lateReminder);
        Log(summary);
        Assert.True(violations.Count == 0, $"FLOOD_LEDGER_SEED={seed}: {summary}\n{string.Join('\n', violations)}");
    }

    internal static int? Setting(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text) : null;

    /// <summary>Waits until two passes over all replicas find no work, since work passes between them.</summary>
    private static async Task SettleAsync(LedgerDeployment deployment)
    {
        await using var payments = deployment.OpenPayments();
        await using var accounts = deployment.OpenAccounts();
        var (lastEffects, quietPasses) = (0, 0);
        await LedgerDeployment.WaitUntilAsync(IsSettledAsync, "the outboxes are empty, and the flood is idle");

        async Task<bool> IsSettledAsync()
        {
            var hasRows = await payments.Set<FloodOutboxMessage>().AnyAsync()
                || await accounts.Set<FloodOutboxMessage>().AnyAsync();
            await LedgerDeployment.WaitForLinksAsync(deployment.Replicas, deployment.Replicas.Count - 1);
            await Task.WhenAll(deployment.Replicas.Select(replica => replica.AskAsync(new Command.Drain())));
            var effects = await accounts.Credits.CountAsync() + await payments.Confirmations.CountAsync()
                + await payments.Reminders.CountAsync();
            (quietPasses, lastEffects) = (hasRows || effects != lastEffects ? 0 : quietPasses + 1, effects);
            return quietPasses == 2;
        }
    }

    private async Task RunFaultsAsync(
        LedgerDeployment deployment, TransferGenerator generator, Random random, TimeSpan length)
    {
        var faults = new FaultInjector(deployment, generator, random, Log);
        await faults.SkewClocksAsync();
        await LedgerDeployment.AwaitFirstStartAsync(deployment.StartAsync());
        using var finish = new CancellationTokenSource();
        var clients = generator.RunAsync(random, finish.Token);
        try
        {
            await faults.WaitForRecoveryAsync();
            do await faults.RunRoundAsync();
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
