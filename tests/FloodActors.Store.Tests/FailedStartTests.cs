using Akka.Actor;

namespace FloodActors.Store.Tests;

public sealed class FailedStartTests : StoreTestBase
{
    [Fact]
    public async Task Start_in_a_terminated_system_leaves_the_store_free_for_another_system()
    {
        using var terminated = ActorSystem.Create("terminated", "akka.loglevel = WARNING");
        await StartIn(terminated).LeaveAsync();
        await terminated.Terminate();
        Assert.Throws<InvalidOperationException>(() => StartIn(terminated));

        using var next = ActorSystem.Create("next", "akka.loglevel = WARNING");
        var flood = StartIn(next);

        Assert.IsType<Appended>(await flood.AppendAsync("hello"));
        await flood.LeaveAsync();
    }

    private Flood StartIn(ActorSystem system) =>
        Flood.Start(system, configure: settings => settings with { StorePath = File });
}
