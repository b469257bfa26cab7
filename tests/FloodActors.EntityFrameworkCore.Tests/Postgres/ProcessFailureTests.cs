using System.Diagnostics;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>Runs three processes with default settings, which write to one database during every fault.</summary>
[Trait("Tier", "Integration")]
public sealed class ProcessFailureTests(ITestOutputHelper output) : InFolder, IAsyncLifetime
{
    private const string OutageWarning = "cannot relay the outbox";

    private readonly int[] _ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
    private readonly ShopProcess[] _running = new ShopProcess[3];
    private readonly List<ShopProcess> _started = [];
    private TemporaryPostgresServer _postgres = null!;

    public async Task InitializeAsync() => _postgres = await TemporaryPostgresServer.Start();

    public async Task DisposeAsync()
    {
        using var postgres = _postgres;
        foreach (var shop in _started)
        {
            await shop.DisposeAsync();
            output.WriteLine($"Process {_started.IndexOf(shop)}:\n{string.Join('\n', shop.Log)}");
        }
    }

    [PostgresFact]
    public async Task Each_committed_row_is_one_message_in_order_after_kills_a_database_crash_and_a_rolling_update()
    {
        await using var db = new SalesDb(
            new DbContextOptionsBuilder<SalesDb>().UseNpgsql($"{_postgres.Connection};Pooling=false").Options);
        await db.Database.EnsureCreatedAsync();
        for (var i = 0; i < _running.Length; i++) Start(i);
        await WaitForProgressAsync(_running);

        await KillRelayAsync(HoldPoint.AfterPublish, losesStore: false);
        await KillRelayAsync(HoldPoint.AfterDelete, losesStore: true);
        ShopProcess[] inOutage = [.. _running];
        await CrashDatabaseAsync();
        for (var i = 0; i < _running.Length; i++)
        {
            await _running[i].StopAsync();
            Start(i);
            await WaitForProgressAsync(_running);
        }

        foreach (var shop in _running) shop.Send("finish");
        await Eventually.Holds(() => _running.All(shop => shop.Log.Contains("finished")), "the writers have finished");
        await db.Database.OpenConnectionAsync();
        await Eventually.HoldsAsync(async () => !await db.Outbox.AnyAsync(), "the outbox is empty");
        await CompareAsync(await db.Sales.OrderBy(sale => sale.Number).ToListAsync());
        Assert.All(_started, shop => Assert.Equal(inOutage.Contains(shop) ? 1 : 0, shop.CountLogged(OutageWarning)));
    }

    /// <summary>The sort is stable, so it keeps the order of each writer's sales.</summary>
    private static Sale[] ByWriter(IEnumerable<Sale> sales) => [.. sales.OrderBy(sale => sale.Writer)];

    private async Task CompareAsync(List<Sale> rows)
    {
        await Eventually.Holds(() => !rows.Except(Reported("handled")).Any(), "every row is handled");
        for (var i = 0; i < _running.Length; i++)
            await Eventually.HoldsAsync(async () => !rows.Except(await StoredAsync(i)).Any(), $"store {i} is complete");
        await Task.WhenAll(_running.Select(shop => shop.StopAsync()));
        var (handled, rolledBack) = (Reported("handled"), Reported("rolled-back"));
        output.WriteLine($"{rows.Count} rows committed, {rolledBack.Count} rolled back, {handled.Count} handler calls");

        Assert.NotEmpty(rolledBack);
        Assert.Empty(rolledBack.Intersect(rows));
        Assert.Empty(Reported("committed").Except(rows));
        for (var i = 0; i < _running.Length; i++) Assert.Equal(ByWriter(rows), ByWriter(await StoredAsync(i)));
        // A consumer group may repeat the last calls of a killed member.
        Assert.Equal(ByWriter(rows), ByWriter(handled.Distinct()));
    }

    private async Task KillRelayAsync(HoldPoint point, bool losesStore)
    {
        var relay = -1;
        foreach (var shop in _running) shop.Send($"{point}");
        await Eventually.Holds(
            () => (relay = Array.FindIndex(_running, shop => shop.Log.Contains($"{point}"))) >= 0, "a relay is held");
        var survivors = _running.Where(shop => shop != _running[relay]).ToArray();
        foreach (var shop in survivors) shop.Send($"{HoldPoint.None}");
        await _running[relay].KillAsync();
        if (losesStore) Directory.Delete(Path.GetDirectoryName(StoreOf(relay))!, recursive: true);
        await WaitForProgressAsync(survivors);
        Start(relay);
        await WaitForProgressAsync(_running);
    }

    private async Task CrashDatabaseAsync()
    {
        await _postgres.CrashAsync();
        await Eventually.Holds(() => _running.All(shop => shop.CountLogged(OutageWarning) > 0), "all have warned");
        await _postgres.ResumeAsync();
        await WaitForProgressAsync(_running);
    }

    /// <summary>Waits until each process has committed another sale, and the group has handled that sale.</summary>
    private async Task WaitForProgressAsync(ShopProcess[] shops)
    {
        var since = Stopwatch.GetTimestamp();
        foreach (var shop in shops)
        {
            var commits = shop.Reports.Where(report => report.Timestamp > since && report.Kind == "committed");
            await Eventually.Holds(commits.Any, $"process {_started.IndexOf(shop)} commits");
            var sale = commits.First().Sale;
            await Eventually.Holds(
                () => _started.Any(one => one.Reports.Any(report => report.Kind == "handled" && report.Sale == sale)),
                $"{sale} is handled");
        }
    }

    private void Start(int index) => _started.Add(_running[index] = new ShopProcess(
    [
        $"Database={_postgres.Connection}", $"Flood:NodeName=shop-{index}", $"Flood:Port={_ports[index]}",
        $"Flood:Store:Path={StoreOf(index)}",
        .. _ports.Except([_ports[index]]).Select((port, i) => $"Flood:Peers:{i}=127.0.0.1:{port}"),
    ]));

    private string StoreOf(int index) => Path.Combine(Folder, $"shop-{index}", "flood.db");

    private List<Sale> Reported(string kind) =>
    [
        .. _started.SelectMany(shop => shop.Reports).Where(report => report.Kind == kind)
            .OrderBy(report => report.Timestamp).Select(report => report.Sale),
    ];

    private async Task<List<Sale>> StoredAsync(int index)
    {
        using var file = FloodLogFile.Open(StoreOf(index));
        return await file.ReadAsync(ShopProgram.Topic, FloodCodec.Json<Sale>()).Select(one => one.Value).ToListAsync();
    }
}
