using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests what the HTTP API and the health check report about consumer groups.</summary>
public sealed class GroupMonitoringTests
{
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact, Trait("Tier", "Integration")]
    public async Task Hung_handler_degrades_liveness_until_it_returns()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var orders = node.Flood.Topic<int>("orders");
        await using var consumer = await orders.ConsumeAsync(
            "billing", _ => _release.Task,
            new ConsumerOptions<int> { HandlerTimeout = TimeSpan.FromMilliseconds(100), MaxAttempts = null });
        await Eventually.HoldsAsync(async () => (await Live()).Status == HealthStatus.Healthy, "the node is healthy");
        await orders.PublishAsync(1);

        HealthReportEntry live = default;
        await Eventually.HoldsAsync(
            async () => (live = await Live()).Status == HealthStatus.Degraded, "the node is degraded");
        _release.SetResult();

        Assert.StartsWith("the consumer group 'billing' needs attention: ", live.Description, StringComparison.Ordinal);
        Assert.Contains("handler", live.Description, StringComparison.Ordinal);
        await Eventually.HoldsAsync(async () => (await Live()).Status == HealthStatus.Healthy, "the node recovers");

        async Task<HealthReportEntry> Live() =>
            (await node.App.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["flood-live"];
    }

    /// <summary>
    /// This test is slow, because a node that only publishes refreshes its copy of the consumer group's offset only
    /// every five seconds.
    /// </summary>
    [Fact, Trait("Tier", "Integration")]
    public async Task One_unacknowledged_message_is_reported_as_a_lag_of_one_on_consumer_and_producer_nodes()
    {
        await using var member = await DashboardTestApp.StartAsync("member");
        await using var producer = await DashboardTestApp.StartAsync("producer");
        await producer.Flood.ConnectAsync(member.Flood.Actor);
        await using var consumer = await member.Flood.Topic<int>("orders")
            .ConsumeAsync("billing", order => order.Value == 0 ? Task.CompletedTask : _release.Task);
        await producer.Flood.Topic<int>("orders").PublishAsync(0);
        await producer.Flood.Topic<int>("orders").PublishAsync(1);
        for (var i = 0; i < 200; i++) await producer.Flood.Topic<int>("other").PublishAsync(i);

        foreach (var node in new[] { member, producer })
        {
            await Eventually.HoldsAsync(
                async () => await node.ListAsync("groups", "groups") is [var group]
                    && (Number(group, "lag"), Number(group, "inFlight")) == (1, 1)
                    && await node.ListAsync("subscribers", "subscribers") is [var offset]
                    && Number(offset, "behind") == 1,
                "the API reports one unacknowledged message");
        }
        Assert.Equal(
            1, (await member.Flood.Store.ListSubscriptionsAsync()).Single(offset => offset.Name == "billing").Behind);
        _release.SetResult();
    }

    private static long Number(JsonElement json, string field) => json.GetProperty(field).GetInt64();
}
