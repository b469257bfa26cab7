namespace FloodActors.Simulation.Tests;

/// <summary>Keyed values cross between regions over one link, and must survive faults of that link.</summary>
public sealed class CrossRegionKeyTests
{
    [Fact]
    public void Keyed_values_converge_across_regions_under_random_faults()
    {
        var first = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_FIRST_SEED") ?? "1");
        var count = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_SCHEDULES") ?? "100");
        var failed = new List<string>();
        for (var (seed, tried) = (first, 0UL); tried < count; seed++)
        {
            var options = RandomSchedule.Create(seed, seed % 3 == 0 ? Weather.Passing : Weather.Rough);
            if (options.Keys.Count == 0 || options.Regions > 1 || options.Network.BytesPerSecond > 0) continue;
            tried++;
            var apart = TimeSpan.FromMilliseconds(20 + (seed % 60));
            var report = Simulator.Run(options with
            {
                Regions = 2 + (int)(seed % 2), Network = options.Network with { BetweenRegions = apart },
            });
            if (report.Broken is { } broken) failed.Add($"{seed}: {broken}");
        }
        Assert.True(failed.Count == 0, string.Join('\n', failed));
    }
}
