using Akka.Actor;
using Akka.Hosting;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Tests that the dashboard's server-sent events and live feed miss no message when values are overwritten or the wall
/// clock jumps backwards.
/// </summary>
public sealed class EventStreamResumeTests
{
    [Fact]
    public async Task Resumed_event_stream_misses_no_keyed_value_after_an_overwrite_or_a_backward_clock_jump()
    {
        await using var app = await Start();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        var topic = app.Services.GetRequiredService<Flood>().Topic("t", FloodCodec.Text);
        await topic.AppendAsync("1", key: "a");
        await topic.AppendAsync("2", key: "b");
        await topic.AppendAsync("3", key: "a");
        SteadyScheduler.Of(app.Services.GetRequiredService<ActorSystem>()).StepWallClock(TimeSpan.FromDays(-1));
        await topic.AppendAsync("4", key: "c");

        string? id = null;
        foreach (var expected in (string[])["b", "a", "c"])
        {
            (id, var data) = await ReadOneEvent(http, id);
            Assert.Contains($"\"key\":\"{expected}\"", data, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Resume_token_does_not_skip_an_older_keyed_value_when_a_conflated_value_is_delivered_first()
    {
        await using var app = await Start();
        var flood = app.Services.GetRequiredService<Flood>();
        var topic = flood.Topic("t", FloodCodec.Text);
        await topic.AppendAsync("1", key: "older");
        await topic.AppendAsync("2", key: "conflated");
        var values = (await flood.DataAsync()).Latest.Select(value => new MessageAppended(value)).ToList();
        var token = new SseResumeToken(flood, null);

        token.TryAdvance(new ValuesSpared(1));
        Assert.True(token.TryAdvance(values[1]));

        Assert.True(new SseResumeToken(flood, token.ToString()).TryAdvance(values[0]));
    }

    [Fact]
    public async Task Client_of_an_earlier_run_is_told_that_it_may_have_missed_messages()
    {
        await using WebApplication earlier = await Start(), later = await Start();
        using HttpClient before = ClientOf(earlier), after = ClientOf(later);
        await earlier.Services.GetRequiredService<Flood>().AppendAsync("before");
        await later.Services.GetRequiredService<Flood>().AppendAsync("after");

        var (id, _) = await ReadOneEvent(before, lastId: null);

        Assert.Contains("\"event\":\"missed\"", (await ReadOneEvent(after, id)).Data, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-10, "\"payload\":\"number 0\"")]
    [InlineData(50, "\"event\":\"missed\"")]
    public async Task Resuming_client_is_told_only_if_the_replay_begins_after_its_position(int excess, string expected)
    {
        await using var app = await Start();
        using var http = ClientOf(app);
        var flood = app.Services.GetRequiredService<Flood>();
        await flood.AppendAsync("seen");
        var (id, _) = await ReadOneEvent(http, lastId: null);

        for (var i = 0; i < flood.Settings.Capacity + excess; i++) await flood.AppendAsync($"number {i}");

        Assert.Contains(expected, (await ReadOneEvent(http, id)).Data, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resuming_client_is_told_of_a_loss_although_a_topic_buffer_has_older_messages()
    {
        await using var app = await Start("""flood.topics = ["quiet: capacity = 10"]""");
        using var http = ClientOf(app);
        var flood = app.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("quiet").AppendAsync("seen");
        var (id, _) = await ReadOneEvent(http, lastId: null);

        for (var i = 0; i < 2 * flood.Settings.Capacity; i++) await flood.AppendAsync($"number {i}");

        Assert.Contains("\"event\":\"missed\"", (await ReadOneEvent(http, id)).Data, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dashboard_feed_counts_new_messages_after_the_clock_is_set_back()
    {
        await using var app = await Start();
        var flood = app.Services.GetRequiredService<Flood>();
        var clock = new SkewedClock { Skew = TimeSpan.FromDays(1) };
        var feed = new DashboardEventBuffer(clock);

        clock.Skew = TimeSpan.FromMinutes(-1);
        await flood.AppendAsync("new");
        feed.Add(new MessageAppended((await flood.DataAsync()).Messages[0]));

        Assert.Equal(1, Assert.Single(feed.Origins(out _)).Value);
    }

    private static HttpClient ClientOf(WebApplication app) => new() { BaseAddress = new Uri(app.Urls.Single()) };

    private static async Task<(string? Id, string Data)> ReadOneEvent(HttpClient http, string? lastId)
    {
        using var timeout = new CancellationTokenSource(Eventually.DefaultTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Get, "flood/api/events");
        if (lastId is not null) request.Headers.Add("Last-Event-ID", lastId);
        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(timeout.Token));
        while (await lines.ReadLineAsync(timeout.Token) is { } line)
        {
            if (line.StartsWith("id: ", StringComparison.Ordinal)) lastId = line[4..];
            if (line.StartsWith("data: ", StringComparison.Ordinal)) return (lastId, line);
        }
        throw new InvalidDataException("The event stream has ended.");
    }

    private static async Task<WebApplication> Start(string hocon = "")
    {
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = "Development" })
            .OnLoopback();
        builder.Services.AddAkka("hosted", akka => akka
            .AddHocon($"{TestHostHelpers.Remote}\n{SteadyScheduler.Hocon}\n{hocon}", HoconAddMode.Prepend)
            .WithFlood());
        builder.Services.AddFlood();
        var app = builder.Build();
        app.MapFlood("/flood");
        await app.StartAsync();
        return app;
    }

    private sealed class SkewedClock : TimeProvider
    {
        public TimeSpan Skew { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Skew;
    }
}
