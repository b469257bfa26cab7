using FloodActors.Peers;
using static FloodActors.Tests.KeyValueTestHelpers;

namespace FloodActors.Tests.Keys;

/// <summary>Tests the order in which a link carries a publisher's values and messages.</summary>
public sealed class ValueOrderTests
{
    private const int BatchBytes = 4_000;

    private static readonly string Large = new('v', 1_000);

    private readonly NodeStateHarness _node = new();
    private readonly Peer _peer;

    public ValueOrderTests()
    {
        _peer = _node.Connect("peer");
        _node.Send(_peer);
    }

    [Fact]
    public void Message_follows_the_values_that_its_publisher_set_before()
    {
        SetValues(0, 50);
        _node.Append("message");
        Assert.Equal(50, SendAll().IndexOf("message"));
    }

    [Fact]
    public void Message_does_not_wait_for_the_values_of_another_publisher()
    {
        SetValues(0, 50);
        _node.Receive(_node.Connect("other", 200), "message");
        Assert.InRange(SendAll().IndexOf("message"), 0, 10);
    }

    [Fact]
    public void Publisher_that_keeps_setting_values_does_not_starve_its_message()
    {
        SetValues(0, 50);
        _node.Append("message");
        List<string> sent = [];
        for (var batch = 1; batch <= 40; batch++)
        {
            sent.AddRange(_node.Send(_peer, BatchBytes));
            SetValues(batch * 50, 10);
        }
        Assert.InRange(sent.IndexOf("message"), 50, 70);
    }

    [Fact]
    public void Message_does_not_wait_for_the_initial_sync_of_a_new_link()
    {
        SetValues(0, 50);
        var late = _node.Connect("late", 200);
        _node.Append("message");
        Assert.InRange(SendAll(late).IndexOf("message"), 0, 10);
    }

    private void SetValues(int first, int count)
    {
        for (var i = first; i < first + count; i++) Set(_node, $"k{i}", Large);
    }

    private List<string> SendAll(Peer? peer = null) =>
        [.. Enumerable.Range(0, 100).SelectMany(_ => _node.Send(peer ?? _peer, BatchBytes))];
}
