using Akka.Configuration;
using FloodActors.Retention;

namespace FloodActors.Tests.Retention;

public sealed class MemoryLimitTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData("", false), InlineData("flood.capacity = 5", false), InlineData("flood.max-lag = 32 MiB", true)]
    [InlineData("flood.instances.prices.max-lag = 32 MiB", true), InlineData(null, true)]
    public void Max_lag_that_is_set_to_its_default_is_not_lowered(string? hocon, bool isKept)
    {
        // A host adds the library's defaults more than once.
        var config = ConfigurationFactory.ParseString($"other = 1\n{hocon}")
            .WithFallback(FloodExtension.DefaultConfig()).WithFallback(FloodExtension.DefaultConfig());
        var settings = FloodSettingsReader.Read(config, "prices");
        var node = new NodeStateHarness(_ => hocon is null ? settings with { MaxLag = 32 * MiB } : settings);
        node.State.Retention.JoinBudget(new MemoryBudget(20 * MiB));

        Append(node, 1);

        Assert.Equal(isKept, node.State.Shared.MaxLag == 32 * MiB);
    }

    [Fact]
    public void Setting_a_default_keeps_settings_equal() =>
        Assert.Equal(new FloodSettings(), new FloodSettings { MaxLag = 32 * MiB });

    [Fact]
    public void Window_stops_at_a_partial_collection_shrinks_at_a_full_one_and_recovers()
    {
        (HeapSample Full, HeapSample Latest) heap = default;
        var node = new NodeStateHarness(_ => new FloodSettings { Capacity = 1 });
        node.State.Retention.JoinBudget(new MemoryBudget(100 * MiB) { SampleHeap = () => heap });
        Append(node, 20);

        heap.Latest = new HeapSample(1, -10 * MiB);
        Assert.InRange(Append(node, 10), 18, 20);
        heap.Full = heap.Latest = new HeapSample(2, -10 * MiB);
        Assert.InRange(Append(node, 10), 8, 11);
        heap.Latest = new HeapSample(3, 50 * MiB);
        Assert.Equal(32, Append(node, 30));
    }

    /// <summary>Appends messages of 1 MiB, one a second, and returns the size of the window in MiB.</summary>
    private static long Append(NodeStateHarness node, int count)
    {
        var payload = new byte[MiB - FloodMessage.Overhead];
        for (var i = 0; i < count; i++)
        {
            var id = new MessageId(1, (ulong)node.State.Log.Next);
            node.State.Append(PayloadKind.Bytes, payload, id, node.Time, out _);
            node.State.Trim();
            node.Advance(TimeSpan.FromSeconds(1));
        }
        return node.State.Log.RetainedBytes / MiB;
    }
}
