using System.Net.Http.Json;

namespace FloodActors.Hosting.Tests;

public sealed class HttpPacingTests
{
    [Fact]
    public async Task Pause_delays_the_response_to_a_posted_message_but_not_to_a_keyed_value()
    {
        await using var app = await DashboardTestApp.StartAsync(hasStore: false);
        var delivered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await app.Flood.SubscribeAsync<string>("t", _ => Task.FromResult(delivered.TrySetResult()));
        app.Flood.PacedGate.CloseFor(3_600_000);

        var message = app.Http.PostAsJsonAsync("messages", new { topic = "t", text = "v" });
        await delivered.Task.WaitAsync(Eventually.DefaultTimeout);
        using var keyed = await app.Http.PostAsJsonAsync("messages", new { topic = "t", key = "k", text = "v" });
        Assert.True(keyed.IsSuccessStatusCode);
        Assert.False(message.IsCompleted);

        app.Flood.PacedGate.CloseFor(0);
        Assert.True((await message).IsSuccessStatusCode);
    }
}
