using Akka.Hosting;
using FloodActors;
using FloodActors.Hosting;
using FloodActors.Hosting.Tests;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Guides;

/// <summary>Tests applications whose flood has a store, configured with <c>Flood:Store:Path</c>.</summary>
public sealed class StoreTests : InFolder
{
    private string File => Path.Combine(Folder, "data", "flood.db");

    [Fact, Trait("Tier", "Integration")]
    public async Task Messages_appended_during_shutdown_survive_a_restart()
    {
        for (var run = 1; run <= 2; run++)
        {
            await using var node = HostedAppProcess.Start($"--Flood:Store:Path={File}", "--Flood:MessageId=sequence");
            await Eventually.Holds(
                () => node.Output.Contains("Application started", StringComparison.Ordinal),
                "the application has started");
            var code = await node.Terminate();
            Assert.True(code == 0, $"exit code {code}\n{node.Output}");
        }

        using var host = await Start("sequence");
        var flood = host.Services.GetRequiredService<Flood>();
        var words = new List<(long, string)>();
        await foreach (var message in flood.ReadAsync()) words.Add((message.Position, message.AsText()));
        Assert.Equal([(0, "closing time"), (1, "closing time")], words);
        await host.StopAsync();
    }

    [Fact]
    public async Task Cancelled_handler_gets_its_message_redelivered_and_each_message_has_its_own_scope()
    {
        var folder = new InvoiceWriteLog();
        for (var run = 0; run < 2; run++)
        {
            using var host = await Start("sequence", services => services
                .AddSingleton(folder).AddScoped<StallingInvoiceWriter>().AddHostedService<BillingSubscriberService>());
            var flood = host.Services.GetRequiredService<Flood>();
            await Eventually.HoldsAsync(
                async () => (await flood.Store.ListSubscriptionsAsync()).Count == 1, "the service has subscribed");
            if (run == 0)
                for (var number = 0; number < 3; number++) await flood.Topic<Order>("orders").AppendAsync(new(number));
            await Eventually.Holds(() => folder.Begun.Count == run + 2, "the handler has started the expected orders");
            if (run == 1) await Eventually.Holds(() => folder.Written.Count == 3, "all three invoices are written");
            await host.StopAsync();
        }
        Assert.Equal([0, 1, 2], folder.Written);
        Assert.Equal(3, folder.Begun.Values.Distinct().Count());
    }

    [Theory]
    [InlineData(null, null), InlineData("", ""), InlineData("prices.db", "prices.db")]
    public async Task Floods_in_one_application_cannot_share_a_store_file(string? path, string? expected)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?> { ["Flood:Store:Path"] = File });
        if (path is { Length: > 0 }) path = expected = Path.Combine(Folder, path);
        if (path is not null) builder.Configuration["Prices:Store:Path"] = path;
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.None));
        builder.Services.AddAkka("flood", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithFlood(builder.Configuration.GetSection("Flood"))
            .WithFlood<StoreTests>(flood =>
            {
                flood.Name = "prices";
                flood.Configuration = builder.Configuration.GetSection("Prices");
            }));
        builder.Services.AddFlood().AddFlood("prices");
        using var host = builder.Build();
        if (expected is null)
        {
            var refused = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
            Assert.Contains($"{File} is in use already", refused.ToString());
            return;
        }
        await host.StartAsync();
        Assert.Equal(expected, host.Services.GetRequiredKeyedService<Flood>("prices").Settings.StorePath);
        await host.StopAsync();
    }

    [UnixTheory] // Windows does not delete a file that is open.
    [InlineData("continue", HealthStatus.Healthy), InlineData("refuse", HealthStatus.Degraded)]
    public async Task Failing_store_writes_degrade_the_health_checks(string onFailure, HealthStatus ready)
    {
        using var host = await Start("content", null, ("Flood:Store:OnFailure", onFailure));
        var (health, flood) =
            (host.Services.GetRequiredService<HealthCheckService>(), host.Services.GetRequiredService<Flood>());
        await flood.AppendAsync("one", DurabilityLevel.OnDisk);
        Assert.Equal(HealthStatus.Healthy, (await TestHostHelpers.CheckHealth(host)).Status);

        System.IO.File.Delete(File);
        await flood.AppendAsync("two");

        await Eventually.HoldsAsync(
            async () => (await health.CheckHealthAsync()).Entries["flood-live"] is var live
                && live.Status == HealthStatus.Degraded
                && live.Description!.Contains(File, StringComparison.Ordinal),
            "the liveness check is degraded and names the store file");
        Assert.Equal(ready, (await TestHostHelpers.Health(host)).Ready);
        Assert.Equal(onFailure == "refuse", await flood.AppendAsync("three") is Rejected);
        await host.StopAsync();
    }

    private async Task<IHost> Start(
        string messageId, Action<IServiceCollection>? last = null, params (string Key, string Value)[] more)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddInMemoryCollection(
            more.Append(("Flood:Store:Path", File)).Append(("Flood:MessageId", messageId))
                .Select(setting => KeyValuePair.Create(setting.Item1, (string?)setting.Item2)));
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.None));
        builder.Services.AddAkka("flood", akka => akka
            .AddHocon(
                """
                akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                """, HoconAddMode.Prepend)
            .WithFlood(builder.Configuration.GetSection("Flood"), flood => flood.ReadyPeers = 0));
        builder.Services.AddFlood().AddHealthChecks();
        last?.Invoke(builder.Services);
        return await builder.BuildAndStartAsync();
    }
}
