using FloodActors.Storage;
using static FloodActors.Tests.KeyValueTestHelpers;

namespace FloodActors.Tests.Keys;

public sealed class StartupKeyQuotaWarningTests
{
    [Fact]
    public void Key_quota_warning_raised_before_the_node_starts_is_logged_once()
    {
        var node = new NodeStateHarness(s => s with { KeysMaxCount = 10 });
        for (var i = 0; i < 9; i++) Set(node, $"k{i}", "1");
        var warnings = node.Logged.Events;
        Assert.Equal(new KeysNearlyFull(null, 8, 10, "flood.keys.max-count"), Assert.Single(warnings));
        Set(node, "k9", "1");
        Assert.Single(warnings);
    }

    [Fact]
    public void Key_quota_warning_raised_while_the_store_is_loaded_reaches_the_driver()
    {
        var empty = new RecoveredState(1, default, Next: 0);
        var previous = new NodeStateHarness(stored: empty);
        for (var i = 0; i < 9; i++) Set(previous, $"k{i}", "1");

        var restarted = new ScriptedNodeHarness(
            new FloodSettings { KeysMaxCount = 10 }, stored: empty with { Keys = previous.State.Keys.Unsaved.Entries });

        Assert.Equal([new(null, 8, 10, "flood.keys.max-count")], restarted.Events.OfType<KeysNearlyFull>());
    }
}
