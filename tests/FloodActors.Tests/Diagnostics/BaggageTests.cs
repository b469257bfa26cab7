using System.Diagnostics;
using FloodActors.Diagnostics;

namespace FloodActors.Tests.Diagnostics;

[Collection("listeners of the whole process")]
public sealed class BaggageTests : IDisposable
{
    private readonly ActivityListener _listener = new()
    {
        ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
        Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
    };

    public BaggageTests() => ActivitySource.AddActivityListener(_listener);

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData(299, null, true), InlineData(8192, null, true), InlineData(8193, null, false)]
    [InlineData(20_000, null, false), InlineData(299, "key", false)]
    public async Task Handler_gets_every_member_that_fits(int bytes, string? key, bool isWhole)
    {
        await using var publisher = TestNode.Start("publisher");
        await using var receiver = TestNode.Start("receiver");
        await publisher.Flood.ConnectAsync(receiver.Address);
        var handled = new TaskCompletionSource<Activity?>(TaskCreationOptions.RunContinuationsAsynchronously);
        await receiver.Flood.SubscribeAsync<int>("t", _ => Task.FromResult(handled.TrySetResult(Activity.Current)));
        using var request = new Activity("request").AddBaggage("tenant", "acme")
            .AddBaggage("long", new string('x', bytes - "tenant=acme,long=,plan=gold".Length))
            .AddBaggage("plan", "gold").Start();

        await publisher.Flood.Topic<int>("t").AppendAsync(1, key).OrThrow();

        Assert.Same(request, Activity.Current);
        Assert.Equal(request.Baggage.Where(one => isWhole || one.Key != "long"), (await handled.Task.Soon())?.Baggage);
        Assert.Equal(isWhole ? 0 : 1, publisher.Flood.NodeDiagnostics!.BaggageDropped().Single().Value);
    }

    [Theory]
    [InlineData(""), InlineData(" "), InlineData(null)]
    public async Task Member_without_a_value_hides_no_other_member(string? user)
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        using (new Activity("request").AddBaggage("tenant", "YQ==").AddBaggage("user", user).Start())
            await flood.Topic<int>("t").PublishAsync(1);
        var message = await flood.ReadAsync().SingleAsync();
        var ofMain7 = MessageHeader.WithBaggage(MessageHeader.Create(default), ["user=", "tenant=YQ=="], out _);

        Assert.All([message, message.WithHeader(ofMain7)], one =>
        {
            using var span = MessagingSpans.StartProcess(one, attempt: 1, []);
            Assert.Equal([new("user", ""), new("tenant", "YQ==")], span!.Baggage);
        });
        // Earlier releases pass this text to the propagator as it is.
        Assert.Equal("user= ,tenant=YQ==", MessageHeader.BaggageOf(message.Header));
    }

    [Fact]
    public async Task Dropped_member_does_not_reveal_the_value_that_it_replaced()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        using var request = new Activity("request").AddBaggage("user", "replaced").AddBaggage("plan", "gold")
            .AddBaggage("user", new string('x', 9000)).Start();

        await flood.Topic<int>("t").PublishAsync(1);

        Assert.Equal("plan=gold", MessageHeader.BaggageOf((await flood.ReadAsync().SingleAsync()).Header));
    }

    [Theory]
    [InlineData("", null, true), InlineData("", false, false), InlineData("flood.trace = off", null, false)]
    [InlineData("flood.trace = off", true, true)]
    public async Task Only_an_explicit_false_keeps_the_context_out_of_messages(string hocon, bool? trace, bool isSent)
    {
        await using var node = TestNode.Start("node", hocon, s => trace is { } value ? s with { Trace = value } : s);
        using var request = new Activity("request").AddBaggage("user", "ann").Start();

        await node.Flood.AppendAsync("plain").OrThrow();
        await node.Flood.Topic<int>("t").PublishAsync(1);
        await node.Flood.Topic<int>("t").AppendAsync(2);

        Assert.Equal(
            Enumerable.Repeat((isSent, isSent), 3),
            (await node.Flood.ReadAsync().ToListAsync())
                .Select(message => (message.Trace is not null, MessageHeader.BaggageOf(message.Header) is not null)));
    }
}
