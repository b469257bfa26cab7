using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Tests.Diagnostics;

/// <summary>Tests what an activity listener changes on nodes with default settings.</summary>
[Collection("listeners of the whole process")]
public sealed class TraceContextTests : IAsyncLifetime
{
    private readonly TestNode _publisher = TestNode.Start("publisher", "akka.loglevel = WARNING");
    private readonly TestNode _receiver = TestNode.Start("receiver");
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly TaskCompletionSource<Activity?> _handled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ActivityListener _listener = null!;
    private bool _samplesAppends = true;

    private FloodTopic<int> Orders => _publisher.Flood.Topic<int>("orders");

    public async Task InitializeAsync()
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
            Sample = (ref span) => _samplesAppends || span.Kind != ActivityKind.Producer
                ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStarted = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
        await _publisher.Flood.ConnectAsync(_receiver.Address);
        await _receiver.Flood.SubscribeAsync<int>(
            "orders", _ => Task.FromResult(_handled.TrySetResult(Activity.Current)));
    }

    public async Task DisposeAsync()
    {
        _listener.Dispose();
        await _publisher.DisposeAsync();
        await _receiver.DisposeAsync();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Handler_has_the_trace_and_the_baggage_of_the_request(bool isSampled)
    {
        _samplesAppends = isSampled;
        using var request = new Activity("request").AddBaggage("user", "Zoë, a=b").AddBaggage("plan", "gold").Start();
        await Orders.PublishAsync(1);

        Assert.Same(request, Activity.Current);
        var span = await _handled.Task.Soon();
        Assert.Equal(request.TraceId, span?.TraceId);
        Assert.Equal(request.Baggage, span!.Baggage);
    }

    [Fact]
    public async Task Baggage_that_does_not_fit_is_counted_and_logged_once_and_the_trace_continues()
    {
        using var log = Inbox.Create(_publisher.System);
        _publisher.System.EventStream.Subscribe(log.Receiver, typeof(Warning));
        using var request = new Activity("request").AddBaggage("long", new string('x', 9000)).Start();
        for (var i = 0; i < 3; i++) await Orders.PublishAsync(i);
        _publisher.System.Log.Warning("end of the log");

        var span = await _handled.Task.Soon();
        Assert.Equal(request.TraceId, span?.TraceId);
        Assert.Empty(span!.Baggage);
        Assert.Equal(3, _publisher.Flood.NodeDiagnostics!.BaggageDropped().Single().Value);
        Assert.Contains("without its trace baggage", $"{await log.ReceiveAsync(Eventually.DefaultTimeout)}");
        Assert.Contains("end of the log", $"{await log.ReceiveAsync(Eventually.DefaultTimeout)}");
    }

    [Fact]
    public async Task Handler_has_the_random_flag_of_the_trace()
    {
        using var request =
            new Activity("request").SetParentId("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-03").Start();
        await Orders.PublishAsync(1);

        Assert.EndsWith("-03", (await _handled.Task.Soon())?.Id);
    }

    [Fact]
    public async Task Internal_topics_produce_no_spans()
    {
        using var request = new Activity("request").Start();
        var reserved = _publisher.Flood.Topic<int>("$flood.future");
        await reserved.PublishAsync(1);
        await reserved.AppendAsync(2).OrThrow();
        await Orders.PublishAsync(4);

        await _handled.Task.Soon();
        Assert.Equal(
            ["orders", "orders", "orders"],
            _spans.Where(span => span.TraceId == request.TraceId).Select(span => span.GetTagItem("flood.topic")));
    }

    [Fact]
    public async Task Traced_publish_completes_without_the_node_and_its_span_has_the_id()
    {
        // The node's actor runs this function, so it cannot process the message in the meantime.
        var publish = await _publisher.Flood.Inspect(
            _ => Orders.PublishAsync(1) is { IsCompleted: true } completed ? completed : null);

        Assert.NotNull(publish);
        var id = $"{await publish}";
        Assert.Contains(
            _spans, span => span.Kind == ActivityKind.Producer && id.Equals(span.GetTagItem("messaging.message.id")));
    }
}
