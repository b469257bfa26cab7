namespace FloodActors.Tests.Topics;

public sealed class LargeHeadersTests
{
    [Theory]
    [InlineData(MessageIdMode.Content, 1024), InlineData(MessageIdMode.Sequence, 60_000)]
    public async Task Headers_of_every_size_cross_a_relay_beside_the_largest_body(MessageIdMode ids, int frame)
    {
        FloodSettings Configure(FloodSettings s) => s with { MessageId = ids, MaxFrame = frame, MaxMessageSize = 2048 };
        await using var a = TestNode.Start("a", configure: Configure);
        await using var relay = TestNode.Start("relay", configure: Configure);
        await using var b = TestNode.Start("b", configure: Configure);
        await relay.Flood.ConnectAsync(a.Address);
        await relay.Flood.ConnectAsync(b.Address);
        var handler = new RecordingMessageHandler<string>();
        await b.Flood.SubscribeAsync<string>("t", handler.HandleAsync);
        var random = new Random(79);
        var sent = Enumerable.Range(230, 300).Concat([1000, 8192, 20, 8192])
            .Select(bytes => (Headers: HeadersOf(bytes), Value: new string('v', random.Next(1985)))).ToList();

        foreach (var (headers, value) in sent)
            await a.Flood.Topic<string>("t").PublishAsync(value, new() { Headers = headers });

        var calls = await handler.CallsAsync(sent.Count);
        Assert.Equal(sent.Select(one => one.Value), calls.Select(call => call.Value));
        Assert.All(sent.Zip(calls), pair => Assert.Equal(pair.First.Headers, pair.Second.Headers));
        Assert.Empty(relay.Events.OfType<PeerDisconnected>());
    }

    [Fact]
    public async Task Refused_text_is_shortened_and_escaped()
    {
        await using var node = TestNode.Start("node");
        var (topic, text) = (node.Flood.Topic<int>("t"), "a\r\n\e[2J" + new string('x', 5000));
        Func<Task>[] calls =
        [
            () => topic.PublishAsync(1, new() { Headers = new Dictionary<string, string> { ["n"] = text } }),
            () => topic.PublishAsync(1, new() { Headers = new Dictionary<string, string> { [text] = "" } }),
            () => topic.AppendAsync(1, key: text),
            () => node.Flood.Topic<int>(text).PublishAsync(1),
            () => Flood.Get(node.System, text).StatsAsync(),
            () => Flood.Start(node.System, null, s => s with { Peers = [text] }, "peers").StatsAsync(),
            () => Flood.Start(node.System, null, s => s with { MemberHosts = [text] }, "hosts").StatsAsync(),
        ];
        foreach (var call in calls)
        {
            var message = (await Assert.ThrowsAnyAsync<Exception>(call)).Message;
            Assert.Contains(@"a\u000D\u000A\u001B[2J", message);
            Assert.DoesNotContain(message, char.IsControl);
            Assert.InRange(message.Length, 1, 1000);
        }
    }

    [Fact]
    public void Refused_setting_is_shortened_and_escaped()
    {
        var config = Akka.Configuration.ConfigurationFactory.ParseString(
            $"flood.capacity = \"a\e[2J{new string('x', 5000)}\"");
        using var system = Akka.Actor.ActorSystem.Create("other", config);

        var message = Assert.Throws<FloodConfigurationException>(() => Flood.Start(system)).Message;

        Assert.Contains(@"a\u001B[2J", message);
        Assert.InRange(message.Length, 1, 1000);
    }

    [Fact]
    public async Task Node_name_is_sanitized_in_the_log()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start(
            "b\u2028\u202E", configure: s => s with { MessageId = MessageIdMode.Sequence });
        using var log = Akka.Actor.Inbox.Create(a.System);
        a.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Warning));

        await b.Flood.ConnectAsync(a.Address);

        var line = $"{await log.ReceiveAsync(Eventually.DefaultTimeout)}";
        Assert.Contains("No link with b\uFFFD\uFFFD", line);
        Assert.DoesNotContain('\u2028', line);
    }

    /// <summary>Returns headers whose names and values have this many bytes of UTF-8.</summary>
    private static Dictionary<string, string> HeadersOf(int bytes) =>
        new() { ["empty"] = "", ["ü"] = new('é', (bytes - 8) / 2), ["n"] = new('x', bytes % 2) };
}
