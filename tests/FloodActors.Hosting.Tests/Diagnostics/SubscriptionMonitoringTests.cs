using System.Text.RegularExpressions;
using Akka.Hosting;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// A durable subscription that needs an operator's attention is visible in every monitoring interface.
/// </summary>
public sealed class SubscriptionMonitoringTests : InFolder
{
    [Fact]
    public async Task Failing_subscription_appears_in_statistics_metrics_health_checks_and_the_dashboard()
    {
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = "Development" })
            .OnLoopback();
        builder.Services.AddAkka("trouble", akka => akka
            .AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend)
            .WithFlood(flood => flood.Configure = settings => settings with
            {
                NodeName = "trouble", StorePath = Path.Combine(Folder, "flood.db"),
            }));
        builder.Services.AddFlood().AddHealthChecks();
        await using var app = builder.Build();
        app.MapFlood("/flood");
        await app.StartAsync();
        var flood = app.Services.GetRequiredService<Flood>();
        var never = new TaskCompletionSource();
        var orders = flood.Topic<string>("orders");
        await orders.SubscribeAsync(
            order => order.Value == "bad" ? throw new IOException("no such customer") : never.Task,
            new() { DurableName = "billing", MaxAttempts = 1 });
        foreach (var order in new[] { "bad", "slow", "next" }) await orders.PublishAsync(order);

        await Eventually.HoldsAsync(
            async () => (await flood.Store.ListSubscriptionsAsync())[0] is { SetAside: 1, Behind: 2 } one
                && one.Running > TimeSpan.Zero && one.Oldest is not null,
            "the statistics show the dead letter and the backlog");
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        // Subscription metrics are refreshed only every few seconds.
        var metrics = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                metrics = await http.GetStringAsync("flood/metrics");
                return Regex.IsMatch(metrics, @"(?m)^flood_subscriber_set_aside\{.*billing.*\} 1$")
                    && Regex.IsMatch(metrics, @"(?m)^flood_subscriber_behind\{.*billing.*\} 2$");
            },
            "the metrics show the dead letter and the backlog");
        Assert.Matches(@"(?m)^flood_subscriber_running_seconds\{.*billing", metrics);
        Assert.Matches(@"(?m)^flood_subscriber_age_seconds\{.*billing", metrics);
        var health = await TestHostHelpers.CheckHealth(app);
        var live = health.Entries["flood-live"];
        Assert.Equal(HealthStatus.Degraded, live.Status);
        Assert.Contains("flood dead-letters billing", live.Description, StringComparison.Ordinal);
        using (var page = new StreamReader(await http.GetStreamAsync("flood/api/page")))
        {
            string? line;
            do line = await page.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout);
            while (line?.Contains("\"setAside\":1", StringComparison.Ordinal) == false);
            Assert.Contains("billing", line, StringComparison.Ordinal);
        }
        never.SetResult();
        await app.StopAsync();
    }
}
