using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>
/// Runs a job every two seconds on three processes with different clocks, through kills and a rolling update.
/// <c>FLOOD_LEDGER_MINUTES</c> repeats these faults for that long. Afterwards, the job must run without omissions.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class RecurringJobProcessTests(ITestOutputHelper output) : InFolder
{
    private const int CalmRuns = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Stopwatch _elapsed = Stopwatch.StartNew();
    private readonly ConcurrentQueue<string> _log = [];

    [LedgerFact]
    public async Task Every_occurrence_has_one_effect_or_a_warning_that_a_later_run_stands_for_it()
    {
        var length = TimeSpan.FromMinutes(LedgerTests.Setting("FLOOD_LEDGER_MINUTES") ?? 0);
        using var postgres = await LedgerDeployment.StartPostgresAsync();
        var database = $"{postgres.Connection};Database={ReportsService.Name}";
        await using var db = new ReportsDb(
            (DbContextOptions<ReportsDb>)new DbContextOptionsBuilder<ReportsDb>().UseLedgerDatabase(database).Options);
        await db.Database.EnsureCreatedAsync();
        var library = await SkewedClock.BuildLibraryAsync(Folder);
        var replicas = Enumerable.Range(1, 3)
            .Select(number => new Replica(ReportsService.Name, number, Folder, library, Log)).ToArray();
        try
        {
            foreach (var (index, replica) in replicas.Index()) replica.Clock.SetOffset((2 * index) - 2);
            await LedgerDeployment.AwaitFirstStartAsync(Task.WhenAll(replicas.Select(StartAsync)));
            do
            {
                await KillRunningReplicaAsync(HandlerPoint.AfterCommit);
                await KillRunningReplicaAsync(HandlerPoint.BeforeCommit);
                foreach (var replica in replicas)
                {
                    Log($"Fault: {replica.Name} is updated");
                    await replica.StopAsync();
                    await StartAsync(replica);
                }
            }
            while (_elapsed.Elapsed < length);
            var count = await db.Reports.CountAsync();
            Log($"The faults have ended after {count} runs");
            // A stall of the machine merges occurrences, so the series may start at any time after the faults.
            await LedgerDeployment.WaitUntilAsync(
                async () => HasCalmSeries([.. (await ReadRunsAsync()).Skip(count)]),
                $"{CalmRuns} consecutive occurrences have run");
            await Task.WhenAll(replicas.Select(replica => replica.StopAsync()));
        }
        finally
        {
            foreach (var replica in replicas) await replica.DisposeAsync();
        }

        Judge(await ReadRunsAsync());

        Task<List<DateTimeOffset>> ReadRunsAsync() =>
            db.Reports.OrderBy(report => report.Id).Select(report => report.DueAt).ToListAsync();

        Task StartAsync(Replica replica) => replica.StartAsync(database, replicas.Except([replica]));

        async Task KillRunningReplicaAsync(HandlerPoint point)
        {
            int[][] held = [];
            await LedgerDeployment.WaitUntilAsync(
                async () => (held = await Task.WhenAll(replicas.Select(one => one.AskAsync(new Command.Hold(point)))))
                    .Any(reply => reply is [1]),
                $"a run is held at {point}");
            var victim = replicas[Array.FindIndex(held, reply => reply is [1])];
            Log($"Fault: {victim.Name} is killed at {point}");
            await victim.KillAsync();
            await StartAsync(victim);
        }
    }

    private static bool HasCalmSeries(List<DateTimeOffset> runs) => runs.Index().Any(first =>
        runs.Skip(first.Index).Take(CalmRuns)
            .SequenceEqual(Enumerable.Range(0, CalmRuns).Select(number => first.Item + (number * Interval))));

    private void Judge(List<DateTimeOffset> runs)
    {
        var merged = _log.Select(line => Regex.Match(line, "runs once for its occurrences from (.+Z) to (.+Z),"))
            .Where(match => match.Success).Select(match => (From: TimeOf(match, 1), To: TimeOf(match, 2))).ToList();
        var omitted = Enumerable.Range(0, (int)((runs[^1] - runs[0]) / Interval))
            .Select(number => runs[0] + (number * Interval)).Except(runs).ToList();
        Log($"{runs.Count} occurrences have an effect, and {omitted.Count} are merged into later ones");
        Assert.Equal(runs.Distinct().Order(), runs);
        Assert.All(omitted, time => Assert.Contains(merged, range => range.From <= time && time < range.To));

        static DateTimeOffset TimeOf(Match match, int group) =>
            DateTimeOffset.Parse(match.Groups[group].Value, CultureInfo.InvariantCulture);
    }

    private void Log(string line)
    {
        _log.Enqueue(line);
        output.WriteLine($"{_elapsed.Elapsed.TotalSeconds,6:F1} {line}");
    }
}
