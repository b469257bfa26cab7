using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests what a node of <c>AddFloodNode</c> writes to <see cref="ILogger"/>.</summary>
public sealed class NodeLoggerTests
{
    [Fact]
    public async Task Entry_has_a_category_an_event_id_and_named_fields_and_its_text_has_no_level_or_time()
    {
        var (firstLog, secondLog) = (NewLog(), NewLog());
        using var first = await StartAsync(firstLog, null, ("NodeName", "first"));
        var address = TestHostHelpers.AddressOf(first);
        using var second = await StartAsync(secondLog, null, ("NodeName", "second"), ("Peers:0", address));

        var entry = await secondLog.WaitForAsync("Connected with");
        Assert.Equal(("FloodActors.Node", LogLevel.Information), (entry.Category, entry.Level));
        Assert.Equal($"Connected with first at {entry.Fields["Address"]}", entry.Text);
        Assert.Equal(entry.Text, entry.State?.ToString()); // the JSON console prints this as State.Message
        Assert.Equal("first", entry.Fields["Peer"]);
        Assert.Equal("Connected with {Peer} at {Address}", entry.Fields["{OriginalFormat}"]);
        Assert.Equal(entry.Id, (await firstLog.WaitForAsync("Connected with")).Id);

        await first.StopAsync();
        Assert.NotEqual(entry.Id, (await secondLog.WaitForAsync("Disconnected from first")).Id);
        Assert.Equal("Akka.Actor.ActorSystem", (await secondLog.WaitForAsync("Remoting started")).Category);
        Assert.DoesNotContain(secondLog.Entries, e => e.Level == LogLevel.Debug || e.Text.Contains("[INFO]"));
        await second.StopAsync();
    }

    [Fact]
    public async Task Handler_that_throws_is_logged_in_the_category_of_subscriptions()
    {
        var log = NewLog();
        using var host = await StartAsync(log, null);
        var orders = host.Services.GetRequiredService<Flood>().Topic<int>("orders");
        await orders.SubscribeAsync(_ => throw new IOException("The database is down."));
        await orders.PublishAsync(1);

        var entry = await log.WaitForAsync("A callback threw");
        Assert.Equal(("FloodActors.Subscriptions", "orders"), (entry.Category, entry.Fields["Topic"]));
        await host.StopAsync();
    }

    [Fact]
    public async Task Consumer_that_throws_is_logged_in_the_category_of_groups()
    {
        var log = NewLog();
        using var folder = new TempFolder();
        using var host = await StartAsync(
            log, null, ("MessageId", "sequence"), ("Store:Path", folder.PathOf("flood.db")));
        var orders = host.Services.GetRequiredService<Flood>().Topic<int>("orders");
        await using (await orders.ConsumeAsync("billing", _ => throw new IOException(), new() { MaxAttempts = 1 }))
        {
            await orders.PublishAsync(1);
            await Eventually.Holds(
                () => log.Entries.Any(entry => entry is { Category: "FloodActors.Groups", Level: LogLevel.Error }
                    && entry.Text.Contains("billing") && entry.Fields.ContainsKey("Text")),
                "the failure is logged with the group's name");
        }
        await host.StopAsync();
    }

    [Fact]
    public async Task Debug_level_of_one_category_is_honoured()
    {
        var log = NewLog();
        using var first = await StartAsync(log, logging => logging.AddFilter("FloodActors.Transport", LogLevel.Debug));
        using var second = await StartAsync(NewLog(), null, ("Peers:0", TestHostHelpers.AddressOf(first)));
        await log.WaitForAsync("Connected with");
        await second.StopAsync();

        var entry = await log.WaitForAsync(" ended: ");
        Assert.Equal(("FloodActors.Transport", LogLevel.Debug), (entry.Category, entry.Level));
        Assert.Matches($"^Link [0-9a-f]{{16}} ended: {entry.Fields["Cause"]}, ", entry.Text);
        Assert.All(log.Entries.Where(e => e.Level == LogLevel.Debug), e => Assert.Equal(entry.Category, e.Category));
        await first.StopAsync();
    }

    [Fact]
    public async Task Dialling_a_web_server_reports_that_the_port_speaks_HTTP()
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        await using var web = builder.Build();
        await web.StartAsync();

        var log = NewLog();
        using var host = await StartAsync(log, null, ("Peers:0", new Uri(web.Urls.Single()).Authority));
        Assert.Equal("FloodActors.Transport", (await log.WaitForAsync("that port speaks HTTP")).Category);
        await host.StopAsync();
    }

    private static LogCollector NewLog() => new() { MinLevel = LogLevel.Trace };

    private static async Task<IHost> StartAsync(
        LogCollector log, Action<ILoggingBuilder>? configure, params (string, string)[] settings)
    {
        var builder = TestHostBuilder.Create(log);
        configure?.Invoke(builder.Logging);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(settings));
        return await builder.BuildAndStartAsync();
    }
}
