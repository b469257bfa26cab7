using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Ingest;

/// <summary>Requests to a distant peer are suppressed only while a saturated path is delivering messages.</summary>
public sealed class RequestSuppressionTests
{
    private readonly NodeStateHarness _node = new(s => s with { Capacity = 1000 });
    private readonly Peer _far;
    private readonly Peer _relay;

    public RequestSuppressionTests()
    {
        (_far, _relay) = (_node.Connect("far", 10), _node.Connect("relay", 11));
        for (var i = 0; i < 5; i++) _node.MeasureRtt(_far, milliseconds: 80);
        _far.InitialSync.IsDone = true;
        Announce("late");
        Assert.Equal(1, CountRequestsDuring(seconds: 3));
    }

    [Fact]
    public void Late_response_limits_requests_without_suppressing_them()
    {
        _node.Receive(RecordType.Answer, _far, "late");
        Announce([.. Enumerable.Range(0, 500).Select(i => $"stored {i}")]);

        Assert.InRange(CountRequestsDuring(seconds: 1), 1, 100);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Requests_resume_within_four_seconds_once_the_path_is_idle(bool isLargeMessage)
    {
        _node.Receive(_relay, "late");
        Announce("0", "1", "2", "3", "4", "stored");
        _node.State.Pending.IsLargeMessageArriving = () => isLargeMessage;
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(0, CountRequestsDuring(seconds: 1));
            if (!isLargeMessage) _node.Receive(_relay, $"{i}");
        }

        _node.State.Pending.IsLargeMessageArriving = () => false;
        Assert.NotEqual(0, CountRequestsDuring(seconds: 4));
    }

    private void Announce(params string[] texts) =>
        _node.ReceiveControl(_far, NodeStateHarness.Ids(RecordType.Offer, texts));

    private int CountRequestsDuring(int seconds)
    {
        for (var i = 0; i < 10 * seconds; i++) _node.Advance(TimeSpan.FromMilliseconds(100));
        return _node.Pull(_far).Where(record => record.Type == RecordType.Want)
            .Sum(want => want.Control.Length / MessageId.Size);
    }
}
