using System.Collections.Concurrent;
using System.Diagnostics;
using FloodActors.Diagnostics;

namespace FloodActors.Tests.Diagnostics;

/// <summary>Spans follow OpenTelemetry's semantic conventions for messaging.</summary>
[Collection("listeners of the whole process")]
public sealed class SpanAttributeTests : IDisposable
{
    private readonly ConcurrentQueue<Activity> _stopped = new();
    private readonly ConcurrentDictionary<string, bool> _sampledTopics = new();
    private readonly ActivityListener _listener;

    public SpanAttributeTests()
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
            {
                foreach (var (key, value) in options.Tags ?? [])
                    if (key == "messaging.destination.name") _sampledTopics[$"{options.Name} {value}"] = true;
                return ActivitySamplingResult.AllDataAndRecorded;
            },
            ActivityStopped = _stopped.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task Spans_name_the_topic_and_the_messaging_operation()
    {
        await using var a = TestNode.Start("spans-a", configure: s => s with { Trace = true });
        await using var b = TestNode.Start("spans-b");
        await a.Flood.ConnectAsync(b.Address);
        var appended = Assert.IsType<Appended>(await a.Flood.Topic<string>("prices").AppendAsync("1.08"));
        await Eventually.Holds(() => SpansOf("spans-b").Any(), "b has traced the delivery");

        AssertAttributes(Assert.Single(SpansOf("spans-a")), "append", "send", "spans-a");
        AssertAttributes(Assert.Single(SpansOf("spans-b")), "deliver", "receive", "spans-b");
        // A sampler sees only the attributes that exist when the span is created.
        Assert.Contains("flood append prices", _sampledTopics);
        Assert.Contains("flood deliver prices", _sampledTopics);

        void AssertAttributes(Activity span, string operation, string type, string node)
        {
            Assert.Equal($"flood {operation}", span.DisplayName);
            (string Key, string Value)[] expected =
            [
                ("messaging.system", "floodactors"), ("messaging.operation.name", operation),
                ("messaging.operation.type", type), ("messaging.destination.name", "prices"),
                ("messaging.client.id", node), ("messaging.message.id", $"{appended.Id}"),
                ("flood.topic", "prices"), ("flood.name", "flood"),
            ];
            Assert.All(expected, tag => Assert.Equal(tag.Value, span.GetTagItem(tag.Key)));
        }
    }

    [Fact]
    public async Task Rejected_append_has_an_error_type()
    {
        await using var node = TestNode.Start("spans-c", configure: s => s with { MaxMessageSize = 2048 });
        await node.Flood.StatsAsync(); // The tags of the node exist once its actor has started.
        var tooLarge = FloodPayload.Text(new string('x', 5000));
        Assert.IsType<Rejected>(await node.Flood.AppendAsync(tooLarge));

        Assert.Single(SpansOf("spans-c"));
        Assert.All(SpansOf("spans-c"), span =>
        {
            Assert.Equal((ActivityStatusCode.Error, "TooLarge"), (span.Status, span.GetTagItem("error.type")));
            Assert.DoesNotContain(span.TagObjects, tag => tag.Key is "messaging.destination.name" or "flood.topic");
        });
    }

    private IEnumerable<Activity> SpansOf(string node) =>
        _stopped.Where(span => Equals(span.GetTagItem("flood.node"), node));
}
