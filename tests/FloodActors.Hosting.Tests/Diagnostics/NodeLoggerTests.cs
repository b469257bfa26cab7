using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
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
        var (firstLog, secondLog) = (new RecordingProvider(), new RecordingProvider());
        using var first = await StartAsync(firstLog, null, ("NodeName", "first"));
        var address = TestHostHelpers.AddressOf(first);
        using var second = await StartAsync(secondLog, null, ("NodeName", "second"), ("Peers:0", address));

        var entry = await secondLog.WaitForAsync("Connected with");
        Assert.Equal(("FloodActors.Node", LogLevel.Information), (entry.Category, entry.Level));
        Assert.Equal($"Connected with first at {entry.Fields["Address"]}", entry.Text);
        Assert.Equal(entry.Text, entry.StateText); // the JSON console prints this as State.Message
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
        var log = new RecordingProvider();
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
        var (log, folder) = (new RecordingProvider(), Directory.CreateTempSubdirectory("flood-log-"));
        using var host = await StartAsync(
            log, null, ("MessageId", "sequence"), ("Store:Path", Path.Combine(folder.FullName, "flood.db")));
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
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Debug_level_of_one_category_is_honoured()
    {
        var log = new RecordingProvider();
        using var first = await StartAsync(log, logging => logging.AddFilter("FloodActors.Transport", LogLevel.Debug));
        using var second = await StartAsync(new(), null, ("Peers:0", TestHostHelpers.AddressOf(first)));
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
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        await using var web = builder.Build();
        await web.StartAsync();

        var log = new RecordingProvider();
        using var host = await StartAsync(log, null, ("Peers:0", new Uri(web.Urls.Single()).Authority));
        Assert.Equal("FloodActors.Transport", (await log.WaitForAsync("that port speaks HTTP")).Category);
        await host.StopAsync();
    }

    private static async Task<IHost> StartAsync(
        RecordingProvider log, Action<ILoggingBuilder>? configure, params (string, string)[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log);
        configure?.Invoke(builder.Logging);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(settings));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed record Entry(
        string Category, LogLevel Level, int Id, string Text, string? StateText, Dictionary<string, object?> Fields);

    private sealed class RecordingProvider : ILoggerProvider
    {
        public ConcurrentQueue<Entry> Entries { get; } = new();

        public async Task<Entry> WaitForAsync(string text)
        {
            await Eventually.Holds(() => Entries.Any(entry => entry.Text.Contains(text)), $"'{text}' is logged");
            return Entries.First(entry => entry.Text.Contains(text));
        }

        public ILogger CreateLogger(string categoryName) => new RecordingLogger(categoryName, Entries);

        public void Dispose()
        {
        }
    }

    private sealed class RecordingLogger(string category, ConcurrentQueue<Entry> entries) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            entries.Enqueue(new Entry(
                category, logLevel, eventId.Id, formatter(state, exception), state?.ToString(),
                (state as IEnumerable<KeyValuePair<string, object?>>)?.DistinctBy(f => f.Key).ToDictionary() ?? []));
    }
}
