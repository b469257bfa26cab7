namespace FloodActors.TestKit.Tests;

/// <summary>Checks what docs/guides/javascript-peers.md says about <c>Capacity</c> and memory.</summary>
public sealed class CapacityTests : LongTimeoutTestKit
{
    [Theory]
    [InlineData(0, 100), InlineData(15, 300)]
    public async Task Capacity_bounds_the_messages_in_memory_only_without_a_catch_up_window(int minutes, int inMemory)
    {
        var flood = Flood.Start(Sys, configure: settings => settings with
        {
            Capacity = 100, CatchUpWindow = TimeSpan.FromMinutes(minutes),
        });

        for (var i = 0; i < 300; i++) await flood.AppendAsync($"{i}".PadRight(10_000));

        Assert.Equal(100, (await flood.DataAsync()).Count);
        Assert.Equal(inMemory, await flood.Invoke(node => node.State.Log.Next - node.State.Log.First));
    }
}
