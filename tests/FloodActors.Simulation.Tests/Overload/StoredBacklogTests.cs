namespace FloodActors.Simulation.Tests;

/// <summary>A backlog that has left memory is sent only on request, so a pause in requests idles the links.</summary>
[Trait("Tier", "Integration")]
public sealed class StoredBacklogTests
{
    [Theory, InlineData(3, 16_000, 250_000, 0.1, 3), InlineData(2, 64_000, 500_000, 20, 7)]
    public void Saturated_mesh_keeps_delivering_a_stored_backlog(
        int publishers, int size, int bandwidth, double latencyMs, int maxSilenceSeconds)
    {
        var result = new OverloadScenario("complete", Nodes: 3, publishers)
        {
            Cores = _ => 1, MessageBytes = size, OfferedPerSecond = 3_840_000.0 / size,
            Adjust = options => options with
            {
                Disks = new HashSet<int> { 0, 1, 2 }, DiskKeeps = 60_000,
                Network = new() { BytesPerSecond = bandwidth, Latency = TimeSpan.FromMilliseconds(latencyMs) },
            },
        }.Run();

        Assert.Equal(0, result.Lost);
        Assert.InRange(result.LongestSilenceSeconds, 0, maxSilenceSeconds);
        Assert.InRange(result.Duplicates, 0, 0.1);
    }
}
