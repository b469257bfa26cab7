namespace FloodActors.Tests.Topics;

/// <summary>Tests maps that are opened while a node waits to hand its last value to an absent peer.</summary>
public sealed class LeavingMapTests
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task MapAsync_on_a_leaving_node_throws_unless_its_initial_sync_was_complete(bool wasComplete)
    {
        await using var node = TestNode.Start("node", configure: settings => settings with
        {
            Peers = [$"127.0.0.1:{FreePort.Next()}"],
            AloneAfter = wasComplete ? TimeSpan.FromMilliseconds(1) : TimeSpan.FromMinutes(5),
        });
        await node.Flood.Topic<int>("numbers").AppendAsync(1, "key").OrThrow();
        if (wasComplete) await node.Flood.WhenCaughtUpAsync();

        var leaving = node.Flood.LeaveAsync();
        var error = await Record.ExceptionAsync(
            async () => Assert.Equal(["key"], (await node.Flood.MapAsync<int>("numbers")).Keys));
        await leaving;

        Assert.Equal(wasComplete ? null : typeof(ObjectDisposedException), error?.GetType());
    }
}
