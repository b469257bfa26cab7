using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Ingest;

public sealed class RequestScheduleTests
{
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(PendingMessageTracker.MinRequestDelayMs);

    private readonly NodeStateHarness _node = new(s => s with { Capacity = 1000 });

    [Fact]
    public void Unnecessary_request_delays_the_next_one()
    {
        var (lazy, eager) = (_node.Connect("lazy", 10), _node.Connect("eager", 11));
        _node.ReceiveControl(lazy, NodeStateHarness.Ids(RecordType.Ids, "late"));
        _node.Advance(MinDelay);
        Assert.True(IsAsked(lazy));
        _node.Receive(eager, "late");
        _node.Receive(RecordType.Answer, lazy, "late");

        _node.ReceiveControl(lazy, NodeStateHarness.Ids(RecordType.Ids, "next"));
        _node.Advance(MinDelay);
        Assert.False(IsAsked(lazy));
        _node.Advance(MinDelay);
        Assert.True(IsAsked(lazy));
    }

    [Fact]
    public void Second_peer_is_asked_only_when_the_first_stops_serving_earlier_requests()
    {
        var (first, second) = (_node.Connect("first", 10), _node.Connect("second", 11));
        string[] texts = [.. Enumerable.Range(0, 10).Select(i => $"message {i}")];
        foreach (var peer in new[] { first, second })
            _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, texts));
        _node.Advance(MinDelay);
        Assert.True(IsAsked(first));

        foreach (var text in texts[..^1])
        {
            _node.Advance(4 * MinDelay);
            _node.Receive(RecordType.Answer, first, text);
            Assert.False(IsAsked(second));
        }
        _node.Advance(TimeSpan.FromSeconds(1));
        Assert.True(IsAsked(second));
    }

    private bool IsAsked(Peer peer) => _node.Pull(peer).Exists(record => record.Type == RecordType.Want);
}
