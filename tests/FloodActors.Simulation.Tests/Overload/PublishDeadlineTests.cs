using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

/// <summary>Independent callers publish with a deadline, behind a narrow link or a slow disk.</summary>
[Trait("Tier", "Integration")]
public sealed class PublishDeadlineTests(ITestOutputHelper output)
{
    private const int Bytes = 4000;
    private const int CapacityPerSecond = 10;
    private const int Seconds = 30;
    private const int Capacity = CapacityPerSecond * Seconds;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(3);

    /// <summary>A timeout ends only the wait, so an overload costs confirmations but no stored messages.</summary>
    [Theory]
    [InlineData(0.8, "disk"), InlineData(1.3, "disk"), InlineData(10, "disk")]
    [InlineData(0.8, "peer's disk"), InlineData(1.3, "peer's disk"), InlineData(10, "peer's disk")]
    [InlineData(0.8, "link"), InlineData(1.3, "link"), InlineData(10, "link")]
    public void Durable_publishes_are_stored_at_capacity_and_confirmed_again_afterwards(double load, string bottleneck)
    {
        var drainedAt = TimeSpan.FromSeconds(1 + (Math.Max(1, load) * Seconds / 0.9));
        var level = DurabilityLevel.OnPeers(bottleneck == "disk" ? 0 : 1) with { Timeout = s_deadline };
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(2), Disks = new HashSet<int> { 0, 1 },
            Network = new() { BytesPerSecond = bottleneck == "link" ? CapacityPerSecond * Bytes : 0 },
            Appends = [.. Arrivals(load).Append(drainedAt).Select(
                (at, i) => new SimulatedAppend(at, 0, Bytes, i) { Until = level })],
        });
        var store = world.StoreOf(level.Peers)!;
        if (bottleneck != "link") store.BytesPerSecond = CapacityPerSecond * Bytes;
        long stored = 0;
        world.Later(SimWorld.Micros(drainedAt) - 1, () => stored = store.Content.Next);

        world.Run().Verify();

        var confirmed = world.Users.Calls.Select(call => call.Outcome).OfType<Appended>()
            .Select(result => result.IsOnDisk && result.PeerDisks >= level.Peers).ToList();
        output.WriteLine($"{confirmed.SkipLast(1).Count(isConfirmed => isConfirmed)} of {stored} confirmed");
        Assert.Equal(Arrivals(load).Count(), stored);
        Assert.True(confirmed[^1]);
        if (load < 1) Assert.DoesNotContain(false, confirmed);
    }

    [Theory]
    [InlineData(0.8, false), InlineData(1.3, false), InlineData(10, false)]
    [InlineData(0.8, true), InlineData(1.3, true), InlineData(10, true)]
    public void Link_delivers_values_before_their_TTL_ends(double load, bool reusesKeys)
    {
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(2), Network = new() { BytesPerSecond = CapacityPerSecond * Bytes },
            Keys = [.. Arrivals(load).Select(
                (at, i) => new SimulatedKeyWrite(at, 0, reusesKeys ? i % 20 : i, Bytes) { Lifetime = s_deadline })],
        });
        List<double> remainingMs = [];
        world.Later(500_000, () => world.Nodes[1]!.Node.State.KeyReplicator.Received += value =>
        {
            if (value.Encoded.Length > 0 && world.Time / 1_000_000 is >= Seconds - 10 and < Seconds)
                remainingMs.Add(s_deadline.TotalMilliseconds - Keys.ElapsedTimeToLive.Of(value.Header).Ms);
        });

        world.Run().Verify();

        var share = remainingMs.Count(ms => ms > 0) / (10.0 * CapacityPerSecond);
        output.WriteLine($"{share:P0} of the capacity, with a mean remaining TTL of {remainingMs.Average():F0} ms");
        // The tombstones of the expired values also use the link.
        Assert.InRange(share, 0.7, 1);
    }

    private static IEnumerable<TimeSpan> Arrivals(double load) => Enumerable.Range(0, (int)(load * Capacity))
        .Select(i => TimeSpan.FromSeconds(1 + (i / (load * CapacityPerSecond))));
}
