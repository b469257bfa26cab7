using FloodActors.Groups;
using FloodActors.Groups.Records;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that health checks name only the type of an inner exception, and the API also its message.</summary>
[Trait("Tier", "Integration")]
public sealed class HealthTextTests
{
    private const string Secret = "Password=hunter2";

    private static Exception Failure =>
        new InvalidOperationException("Cannot save.", new TimeoutException("Late.", new IOException(Secret)));

    [Fact]
    public async Task Consumer_group_keeps_the_inner_message_from_the_health_report()
    {
        await using var app = await DashboardTestApp.StartAsync();
        var orders = app.Flood.Topic<int>("orders");
        await using var group = await orders.ConsumeAsync(
            "billing", _ => throw Failure, new() { MaxAttempts = null, PauseAfterFailures = 2 });

        for (var order = 0; order < 5; order++) await orders.PublishAsync(order);

        await AssertReportedAsync(app);
    }

    [Fact]
    public async Task Singleton_task_keeps_the_inner_message_from_the_health_report()
    {
        await using var app = await DashboardTestApp.StartAsync();
        await using var task = await app.Flood.RunSingletonAsync("report", _ => throw Failure);

        await AssertReportedAsync(app);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Durable_subscription_has_a_text_for_health_checks_without_the_inner_message(bool postpones)
    {
        await using var app = await DashboardTestApp.StartAsync();
        var orders = app.Flood.Topic<int>("orders");
        var error = postpones
            ? new RetryAfterException(TimeSpan.FromSeconds(20), "Cannot save.", Failure) { CountsAsAttempt = false }
            : Failure;
        await using var audit = await orders.SubscribeAsync(
            _ => throw error, new SubscriptionOptions { DurableName = "audit", MaxAttempts = null });

        await orders.PublishAsync(1);

        NamedSubscriber subscriber = null!;
        await Eventually.HoldsAsync(
            async () => (subscriber = (await app.Flood.Store.ListSubscriptionsAsync())[0]).Trouble is not null,
            "the call fails");
        Assert.Equal($"Cannot save. ---> {Secret}", subscriber.Trouble);
        Assert.EndsWith(": Cannot save. ---> IOException", FloodHealthChecks.DescribeStall(subscriber));
    }

    [Fact]
    public void Internal_error_of_a_member_has_a_text_for_health_checks_without_the_inner_message()
    {
        var status = GroupStatusReporter.AfterInternalError(new GroupDefinition("orders", "billing", "", []), Failure);

        Assert.Contains($"Cannot save. ---> {Secret}", Assert.Single(status.Problems));
        Assert.Contains("Cannot save. ---> IOException Restart", Assert.Single(status.ProblemsForHealthChecks));
    }

    private static async Task AssertReportedAsync(DashboardTestApp app)
    {
        var health = app.App.Services.GetRequiredService<HealthCheckService>();
        HealthReport report = null!;
        await Eventually.HoldsAsync(
            async () => (report = await health.CheckHealthAsync()).Entries["flood-live"].Status != HealthStatus.Healthy,
            "the health check reports the failure");

        Assert.EndsWith("Last error: Cannot save. ---> IOException", report.Entries["flood-live"].Description);
        Assert.All(report.Entries.Values, entry => Assert.DoesNotContain(
            Secret, $"{entry.Description} {entry.Exception} {string.Join(' ', entry.Data)}"));
        var group = Assert.Single(await app.ListAsync("groups", "groups"));
        Assert.EndsWith($"Cannot save. ---> {Secret}", group.GetProperty("problems")[0].GetString());
    }
}
