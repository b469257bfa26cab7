using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using Akka.Actor;

namespace FloodActors.Hosting.Tests;

/// <summary>Restarts an application that has one subscription for each client, and loses nothing.</summary>
public sealed class FalseAlarmTests : PlainSystemTest
{
    private const int Clients = 5;

    private readonly string _name = $"alarms-{Guid.NewGuid():N}";
    private int _actors;

    private static string Alerts => File.ReadAllText(Repository.PathOf("deploy/prometheus/alerts.yml"));

    [Theory]
    [InlineData("loop", true, 1), InlineData("loop", false, 1), InlineData("lambda", false, 1)]
    [InlineData("actor", false, 1), InlineData("live", true, 0), InlineData("live", false, 0)]
    public async Task New_clients_fire_no_alert_and_cause_at_most_one_warning(string form, bool hasStore, int warnings)
    {
        var peer = (ExtendedActorSystem)CreateSystem($"flood.node-name = {_name}-peer");
        await PublishAsync(peer, 3);
        var hocon = $"flood {{ node-name = {_name}, peers = [\"127.0.0.1:{peer.Provider.DefaultAddress.Port}\"] }}\n";
        for (var run = 1; run <= 2; run++)
        {
            var system = CreateSystem(hasStore ? hocon + Store : hocon);
            await Flood.Get(system).WhenCaughtUpAsync();
            for (var i = 0; i < Clients; i++) await SubscribeAsync(system, form);
            await Numbers(peer).PublishAsync(-run);
            await Eventually.Holds(() => Handled.Count(value => value == -run) == Clients, "all have the message");
            Assert.Empty(RaisedMetrics());
            await system.Terminate();
            await PublishAsync(peer, 3);
        }

        Assert.Empty(RaisedMetrics());
        Assert.Equal(warnings, Warnings.Count(line => line.Contains("missed", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(StartPosition.Now), InlineData(StartPosition.Oldest), InlineData(StartPosition.Live)]
    public async Task Only_a_live_enumeration_omits_the_history_from_a_peer(StartPosition start)
    {
        var peer = (ExtendedActorSystem)CreateSystem("flood.node-name = peer");
        await PublishAsync(peer, 3);
        var system = CreateSystem();
        var (messages, all) = (Numbers(system).MessagesAsync(start), Numbers(system).MessagesAsync());
        await Flood.Get(system).ConnectAsync($"127.0.0.1:{peer.Provider.DefaultAddress.Port}");
        await Numbers(peer).PublishAsync(-1);

        var expected = await all.FirstAsync(message => start != StartPosition.Live || !message.PublishedBeforeStart);
        Assert.Equal(expected.Value, (await messages.FirstAsync()).Value);
    }

    [Fact]
    public void Latency_alert_outlasts_the_window_that_has_the_catch_up_of_a_restart()
    {
        var rule = Regex.Match(Alerts, @"flood_delivery_duration_seconds_bucket\[(\d+)m\].*\s+for: (\d+)m");

        Assert.True(int.Parse(rule.Groups[2].Value) > int.Parse(rule.Groups[1].Value), rule.Value);
    }

    /// <summary>Returns those series of this test's nodes that are above 0 and have an alert on that.</summary>
    private List<string> RaisedMetrics()
    {
        var watched = Regex.Matches(Alerts, @"(flood_\w+?)(_total\S*|\))? > 0\s").Select(match => match.Groups[1].Value)
            .ToHashSet();
        ConcurrentQueue<(string Series, long Value)> samples = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (watched.Contains(instrument.Name.Replace('.', '_'))) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
            samples.Enqueue(($"{instrument.Name} {string.Concat(tags.ToArray())}", value)));
        listener.Start();
        listener.RecordObservableInstruments();
        var own = samples.Where(sample => sample.Series.Contains(_name, StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(own);
        return [.. own.Where(sample => sample.Value > 0).Select(sample => sample.Series)];
    }

    private Task SubscribeAsync(ActorSystem system, string form)
    {
        var topic = Numbers(system);
        if (form == "actor")
            return topic.SubscribeAsync(system.ActorOf(Worker(), $"client-{_actors++}"), new SubscriptionOptions());
        if (form == "lambda")
            return topic.SubscribeAsync(context =>
            {
                Received.Enqueue(new TopicMessage<int>(context.Value, context.Message));
                return Task.CompletedTask;
            });
        _ = ReadAsync(form == "live" ? topic.MessagesAsync(StartPosition.Live) : topic.MessagesAsync());
        return Task.CompletedTask;
    }

    private async Task ReadAsync(IAsyncEnumerable<TopicMessage<int>> messages)
    {
        await foreach (var message in messages) Received.Enqueue(message);
    }
}
