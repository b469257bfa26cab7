using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Text.Json.Nodes;
using FloodActors.Compatibility;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Upgrades;

/// <summary>Rolls three processes of <see cref="JobServiceProgram"/> from the baseline to the current build.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class JobServiceUpgradeTests(ITestOutputHelper output) : InFolder, IAsyncLifetime
{
    private readonly int[] _ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
    private readonly List<Instance> _started = [];

    private string Database => $"Data Source={Path.Combine(Folder, "shop.db")};Pooling=False";

    [BaselineFact]
    public async Task Rolling_update_under_load_neither_loses_nor_repeats_a_job()
    {
        string[] baseline = [await BuildBaselineAsync()];
        string[] current = [typeof(JobServiceProgram).Assembly.Location, JobServiceProgram.Name];
        var running = new Instance[_ports.Length];
        for (var i = 0; i < running.Length; i++) running[i] = await StartAsync(i, "old", baseline);
        await WhenAllWorkAsync(running);

        for (var i = 0; i < running.Length; i++)
        {
            if (i == running.Length - 1) await CheckOperationsAsync(running[i]);
            await running[i].StopAsync();
            running[i] = await StartAsync(i, "new", current);
            await WhenAllWorkAsync(running);
        }
        foreach (var instance in running) instance.Process.Input.WriteLine("quiet");
        await Eventually.Holds(() => running.All(instance => instance.Lines.Contains("quiet")), "the load has ended");
        await Eventually.Holds(() => !Printed("enqueued").Except(Printed("handled")).Any(), "every job is handled");
        await Task.WhenAll(running.Select(instance => instance.StopAsync()));

        Assert.Equal(Printed("enqueued").Order(), Printed("handled").Order());
        Assert.Distinct(Printed("tick"));
        await using var db = new JobServiceProgram.ShopDb(
            new DbContextOptionsBuilder<JobServiceProgram.ShopDb>().UseSqlite(Database).Options);
        var booked = await db.Set<JobServiceProgram.Booking>().Select(booking => booking.Name).ToListAsync();
        Assert.Equal(Printed("enqueued").Where(name => name.Split('-')[0] == "payment").Order(), booked.Order());
        output.WriteLine($"{Printed("handled").Count} jobs, {booked.Count} payments, {Printed("tick").Count} ticks");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var instance in _started) await instance.Process.DisposeAsync();
    }

    /// <summary>The last instance of the baseline must not take the upgraded ones for builds before its own.</summary>
    private static async Task CheckOperationsAsync(Instance old)
    {
        old.Process.Input.WriteLine("operate");
        await Eventually.Holds(() => old.Printed("operated").Any(), "the old instance has made its calls");
        var results = JsonNode.Parse(old.Printed("operated").Single())!;
        Assert.Empty(results["pause"]!["UnsupportedMembers"]!.AsArray());
        Assert.Empty(results["report"]!["UnsupportedMembers"]!.AsArray());
        Assert.Equal(["new0", "new1", "old2"], results["names"]!.AsArray().GetValues<string>());
        Assert.DoesNotContain("earlier release", results.ToJsonString(), StringComparison.Ordinal);
    }

    private Task<string> BuildBaselineAsync()
    {
        var efCore = typeof(DbContext).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!;
        return BaselineProgram.BuildAsync(
            Path.Combine(Folder, "baseline"), $"{typeof(JobServiceProgram).FullName}.RunAsync",
            [Repository.Beside("JobServiceProgram.cs")], "FloodActors.EntityFrameworkCore", "FloodActors.Store",
            $"Microsoft.EntityFrameworkCore.Sqlite/{efCore.InformationalVersion.Split('+')[0]}");
    }

    /// <summary>Starts an instance with the port and the store of its predecessor.</summary>
    private async Task<Instance> StartAsync(int index, string age, string[] program)
    {
        var (name, lines) = ($"{age}{index}", new ConcurrentQueue<string>());
        string[] arguments =
        [
            .. program, $"Instance={name}", $"Database={Database}", $"Flood:NodeName=shop-{index}",
            $"Flood:Port={_ports[index]}", $"Flood:Store:Path={Path.Combine(Folder, $"{index}.db")}",
            .. _ports.Index().Select(seed => $"Flood:Seeds:{seed.Index}=127.0.0.1:{seed.Item}"),
        ];
        var process = new ChildProcess(
            new ProcessStartInfo("dotnet", arguments), lines.Enqueue, line => output.WriteLine($"{name}: {line}"));
        var instance = new Instance(process, lines);
        _started.Add(instance);
        await Eventually.Holds(() => instance.Printed("enqueued").Any() || process.HasExited, $"{name} has started");
        Assert.False(process.HasExited, $"{name} has exited.");
        return instance;
    }

    /// <summary>Keeps a mix of builds under load until each instance has done its share of the work.</summary>
    private Task WhenAllWorkAsync(Instance[] running)
    {
        var before = Array.ConvertAll(running, instance => instance.Printed("handled").Count());
        var ticks = Printed("tick").Count;
        return Eventually.Holds(
            () => Printed("tick").Count >= ticks + 2
                && running.Index().All(one => one.Item.Printed("handled").Count() >= before[one.Index] + 50),
            "every instance handles jobs, and the recurring job runs");
    }

    private List<string> Printed(string word) => [.. _started.SelectMany(instance => instance.Printed(word))];

    private sealed record Instance(ChildProcess Process, ConcurrentQueue<string> Lines)
    {
        /// <summary>Returns the rest of each line that starts with a word.</summary>
        public IEnumerable<string> Printed(string word) => Lines
            .Where(line => line.StartsWith($"{word} ", StringComparison.Ordinal))
            .Select(line => line[(word.Length + 1)..]);

        public async Task StopAsync()
        {
            Process.Input.Close();
            Assert.Equal(0, await Process.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout));
        }
    }
}
