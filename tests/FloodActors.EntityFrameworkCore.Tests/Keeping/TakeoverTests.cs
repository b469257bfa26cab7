namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

/// <summary>Tests the takeovers that need not wait for the lease's duration, which is 15 minutes here.</summary>
[Trait("Tier", "Integration")]
public sealed class TakeoverTests : KeptRowTest
{
    [Fact]
    public async Task Linked_instance_replaces_a_holder_that_has_crashed()
    {
        var holder = await StartAsync();
        await WaitUntilWorkingAsync(holder);
        var survivor = await StartAsync(lease: ExpiringIfVanished, settings: [holder.AsPeer]);
        await WaitUntilWorkingAsync(survivor);
        await CrashAsync(holder);

        await PublishAsync(survivor, "afterwards");
        await WaitForCallsAsync(survivor, "afterwards");
    }

    [Fact]
    public async Task Lone_instance_that_has_crashed_takes_its_lease_back_with_its_store()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var crashed = await StartAsync(settings: sameStore);
        await SweepAsync(crashed, kept: 0);
        await CrashAsync(crashed);
        var stranger = await StartAsync(lease: ExpiringIfVanished);
        await WaitUntilExcludedAsync(stranger);

        var restarted = await StartAsync(settings: sameStore);
        await PublishAsync(stranger, "afterwards");
        await WaitForCallsAsync(restarted, "afterwards");
        Assert.Empty(WorkerOf(stranger).Calls);
    }
}
