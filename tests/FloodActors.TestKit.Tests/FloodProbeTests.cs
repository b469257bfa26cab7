using System.Collections.Concurrent;
using System.Text.Json;

namespace FloodActors.TestKit.Tests;

public sealed class FloodProbeTests() : LongTimeoutTestKit(SteadyScheduler.Hocon)
{
    private static readonly FloodSettings Quick = new() { PeerTimeout = TimeSpan.FromSeconds(1),
        PingInterval = TimeSpan.FromMilliseconds(200) };

    private Flood Start(Func<FloodSettings, FloodSettings>? configure = null) =>
        Flood.Start(Sys, configure: settings => (configure ?? (s => s))(settings with { NodeName = "node" }));

    [Fact]
    public async Task Probe_created_before_the_flood_starts_can_connect_to_it()
    {
        var probe = FloodProbe.Create(this);
        await probe.ConnectAsync(Start());
    }

    [Fact]
    public async Task Probe_receives_appended_messages_but_not_its_own()
    {
        var flood = Start();
        var probe = FloodProbe.Create(this);
        await probe.ConnectAsync(flood);
        probe.Send("from the probe");
        await AwaitConditionAsync(async () => (await flood.DataAsync()).Count == 1);
        await flood.AppendAsync("from the flood");
        await probe.ExpectTextAsync("from the flood");
        await flood.AppendAsync(FloodPayload.Json("""{"price": 3}"""));
        Assert.Equal(3, (await probe.ExpectMessageAsync<JsonElement>(json => json.TryGetProperty("price", out _)))
            .GetProperty("price").GetInt32());
        await probe.ExpectNothingAsync(TimeSpan.FromMilliseconds(200));
    }

    [Fact]
    public async Task Failed_text_expectation_shows_expected_and_actual_text()
    {
        var flood = Start();
        var probe = FloodProbe.Create(this);
        await probe.ConnectAsync(flood);
        await flood.AppendAsync("tea 5");
        var failed = await Assert.ThrowsAnyAsync<Exception>(() => probe.ExpectTextAsync("tea 4"));
        Assert.Contains("the text \"tea 4\"", failed.Message, StringComparison.Ordinal);
        Assert.Contains("the text \"tea 5\"", failed.Message, StringComparison.Ordinal);
        failed = await Assert.ThrowsAnyAsync<Exception>(() =>
            probe.ExpectTextAsync("tea 6", TimeSpan.FromMilliseconds(50)));
        Assert.Contains("tea 6", failed.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MessageIdMode.Content)]
    [InlineData(MessageIdMode.Sequence)]
    public async Task Probe_sends_and_expects_typed_topic_values(MessageIdMode ids)
    {
        var flood = Start(settings => settings with { MessageId = ids });
        var probe = FloodProbe.Create(this, "probe", new FloodSettings { MessageId = ids });
        await probe.ConnectAsync(flood);
        var (floods, probes) = (flood.Topic<Price>("prices"), probe.Topic<Price>("prices"));

        await floods.AppendAsync(new Price("tea", 3));
        var got = await probes.ExpectAsync(price => price.Rate == 3);
        Assert.Equal(("node", "prices", null), (got.Origin, got.Topic, got.Key));

        var told = new ConcurrentQueue<MessageContext<Price>>();
        await using var listening = await floods.OnEachAsync(told.Enqueue);
        probes.Send(new Price("coffee", 5));
        await AwaitConditionAsync(() => Task.FromResult(told.Count == 1));
        Assert.Equal((new Price("coffee", 5), "probe"), (told.First().Value, told.First().Message.Origin));
        Assert.Single((await flood.DataAsync()).Messages, message => message.Origin == "probe");
    }

    [Fact]
    public async Task Probe_keyed_values_replace_received_values_and_tombstones_work_in_both_directions()
    {
        var flood = Start();
        var probe = FloodProbe.Create(this);
        await probe.ConnectAsync(flood);
        var (floods, probes) = (flood.Topic<Price>("prices"), probe.Topic<Price>("prices"));
        await using var map = await floods.MapAsync();
        for (var rate = 1; rate <= 3; rate++)
        {
            await floods.AppendAsync(new Price("tea", rate), key: "tea");
            await probes.ExpectAsync(price => price.Rate == rate, key: "tea");
            probes.Send(new Price("tea", -rate), key: "tea");
            await AwaitConditionAsync(() => Task.FromResult(map.GetValueOrDefault("tea")?.Rate == -rate));
        }
        await map.RemoveAsync("tea");
        await probes.ExpectRemovalAsync("tea");
        probes.Send(new Price("tea", 9), key: "tea");
        await AwaitConditionAsync(async () => await floods.KeyedMessageAsync("tea") is not null);
        probes.Remove("tea");
        await AwaitConditionAsync(async () => await floods.KeyedMessageAsync("tea") is null);
    }

    [Fact]
    public async Task Failed_topic_expectation_shows_the_actual_topic_and_key()
    {
        var flood = Start();
        var probe = FloodProbe.Create(this);
        await probe.ConnectAsync(flood);
        await flood.Topic<string>("news").AppendAsync("rain", key: "today");
        var failed = await Assert.ThrowsAnyAsync<Exception>(() =>
            probe.Topic<Price>("prices").ExpectAsync(key: "tea"));
        Assert.Contains("a matching Price in the topic 'prices' with the key 'tea'", failed.Message,
            StringComparison.Ordinal);
        Assert.Contains("the text \"rain\" in the topic 'news' with the key 'today'", failed.Message,
            StringComparison.Ordinal);
    }

    public sealed record Price(string Name, int Rate);

    [Fact]
    public async Task Flood_that_dials_a_probe_sends_its_log_in_order()
    {
        var flood = Start();
        for (var i = 0; i < 5; i++) await flood.AppendAsync($"{i}");
        var probe = FloodProbe.Create(this, "peer");
        await flood.ConnectAsync(probe.Actor);
        Assert.Equal("node", await probe.ExpectConnectAsync());
        for (var i = 0; i < 5; i++) await probe.ExpectTextAsync($"{i}");
        probe.HangUp();
        Assert.Equal(LinkEnd.Disconnected, (await probe.ExpectDisconnectAsync()).Cause);
    }

    [Fact]
    public async Task Test_probes_that_stop_responding_or_crash_are_disconnected_after_peer_timeout()
    {
        var clock = SteadyScheduler.Of(Sys);
        clock.Pause();
        var flood = Start(settings =>
            settings with { PeerTimeout = Quick.PeerTimeout, PingInterval = Quick.PingInterval });
        var silent = FloodProbe.Create(this, "silent", Quick);
        var vanished = FloodProbe.Create(this, "vanished", Quick);
        await silent.ConnectAsync(flood);
        await vanished.ConnectAsync(flood);
        Assert.Equal(2, (await flood.StatsAsync()).Peers);
        silent.StaySilent();
        vanished.Vanish();
        clock.Resume();
        await AwaitConditionAsync(async () => (await flood.StatsAsync()).Peers == 0);
    }

    [Fact]
    public async Task Node_stops_sending_at_its_flow_control_window_until_the_test_probe_acknowledges()
    {
        var flood = Start(settings => settings with { Window = 60_000 });
        var slow = FloodProbe.Create(this, "slow");
        await slow.ConnectAsync(flood);
        slow.HoldAcks();
        for (var i = 0; i < 20; i++) await flood.AppendAsync(new byte[10_000 + i]);
        var got = 0;
        await AwaitConditionAsync(async () => (await flood.PeersAsync()).Single().Forwarded > 0);
        Assert.InRange((await flood.PeersAsync()).Single().Forwarded, 1, 13);
        slow.Acknowledge();
        while (got < 20) Assert.Equal(10_000 + got++, (await slow.ExpectMessageAsync()).Body.Length);
    }
}
