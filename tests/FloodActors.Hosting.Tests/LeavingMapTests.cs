using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests maps that are opened while a durable handler keeps its node from completing a leave.</summary>
public sealed class LeavingMapTests : InFolder
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task MapAsync_on_a_leaving_node_throws_unless_its_initial_sync_was_complete(bool wasComplete)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(
            TestHostHelpers.Configuration(("Store:Path", Path.Combine(Folder, "flood.db")), ("LeaveTimeout", "2m")));
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource();
        await flood.SubscribeAsync<int>("jobs", BlockAsync, new() { DurableName = "worker" });
        await flood.Topic<int>("numbers").AppendAsync(1, "key").OrThrow();
        await flood.Topic<int>("jobs").PublishAsync(1);
        await started.Task;

        // Discovery expects peers until the node leaves.
        flood.ExpectPeers(!wasComplete);
        var leaving = flood.LeaveAsync();
        flood.ExpectPeers(false);
        var error = await Record.ExceptionAsync(
            async () => Assert.Equal(["key"], (await flood.MapAsync<int>("numbers")).Keys));
        release.SetResult();
        await leaving;
        await host.StopAsync();

        Assert.Equal(wasComplete ? null : typeof(ObjectDisposedException), error?.GetType());

        Task BlockAsync(MessageContext<int> context)
        {
            started.SetResult();
            return release.Task;
        }
    }
}
