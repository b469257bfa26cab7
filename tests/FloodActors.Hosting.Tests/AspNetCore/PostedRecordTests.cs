using System.Net.Http.Json;

namespace FloodActors.Hosting.Tests;

public sealed class PostedRecordTests
{
    [Fact]
    public async Task Record_posted_with_web_defaults_reaches_a_typed_handler_on_another_node()
    {
        await using var front = await DashboardTestApp.StartAsync("front", hasStore: false);
        await using var back = await DashboardTestApp.StartAsync("back", hasStore: false);
        var received = new TaskCompletionSource<Order>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var subscription = await back.Flood.Topic<Order>("orders")
            .SubscribeAsync(order => Task.FromResult(received.TrySetResult(order.Value)));
        await back.Flood.ConnectAsync(front.Flood.Actor);

        using var response =
            await front.Http.PostAsJsonAsync("messages", new PublishRequestBody("orders", new Order(17, "Ann")));

        response.EnsureSuccessStatusCode();
        Assert.Equal(new Order(17, "Ann"), await received.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    public sealed record Order(int Id, string Customer);

    private sealed record PublishRequestBody(string Topic, Order Json);
}
