namespace FloodActors.Tests.Nodes;

/// <summary>Tests a flush and a leave on a node that is still dialling its configured peer.</summary>
public sealed class LeaveWithoutLinkTests
{
    private readonly ScriptedNodeHarness _node =
        new(new FloodSettings { Peers = [ScriptedNodeHarness.AddressOf("peer").Text] });

    private readonly CallResultRecorder<FlushResult> _result = new();

    [Theory, InlineData(null), InlineData("key")]
    public void Leave_finishes_dialling_and_hands_over(string? key)
    {
        Append("orders", key);
        _node.Node.Leave(_result, _node.At);
        _node.Advance(TimeSpan.FromSeconds(1));
        var link = Assert.Single(_node.Links);
        Assert.Null(link.Closed);

        link.Ready(ScriptedNodeHarness.InfoOf("peer", 9));
        for (var round = 0; round < 3; round++) link.AckAll();
        Assert.Equal(LinkEnd.Leaving, link.Closed?.Cause);
        link.Terminate();

        Assert.True(_result.Outcome!.IsComplete);
        Assert.Equal(FlushOutcome.Taken, Assert.Single(_result.Outcome.Peers).Outcome);
    }

    [Theory, InlineData(null), InlineData("key")]
    public void Leave_reports_what_it_could_not_hand_over_within_LeaveTimeout(string? key)
    {
        Append("orders", key);
        _node.Node.Leave(_result, _node.At);
        _node.Advance(_node.Settings.LeaveTimeout);

        Assert.Equal((false, 1), (_result.Outcome!.IsComplete, _result.Outcome.Unacknowledged));
    }

    [Fact]
    public void Node_with_only_records_of_the_library_stops_at_once()
    {
        Append("$flood.nodes", "key");
        _node.Node.Leave(_result, _node.At);
        Assert.Equal(LinkEnd.Leaving, _node.Links[0].Closed?.Cause);
        _node.Links[0].Terminate();

        Assert.True(_result.Outcome!.IsComplete);
    }

    [Theory, InlineData(null), InlineData("key")]
    public void Records_of_the_library_do_not_count_as_lost(string? key)
    {
        Append("$flood.shared", key, "before");
        Append("orders", key);
        Append("$flood.shared", key, "after");
        _node.Node.Leave(_result, _node.At);
        _node.Advance(_node.Settings.LeaveTimeout);

        Assert.Equal(1, _result.Outcome!.Unshared);
    }

    [Theory, InlineData(0), InlineData(150)]
    public void Flush_is_complete_only_if_nothing_waits_for_the_peer(int messages)
    {
        for (var i = 0; i < messages; i++) Append("orders", key: null, $"{i}");
        _node.Node.Flush(_result, _node.At);

        Assert.Equal((messages == 0, messages), (_result.Outcome!.IsComplete, _result.Outcome.Unacknowledged));
    }

    private void Append(string topic, string? key, string text = "value")
    {
        var subject = TopicCodecAndKey.Of(topic, "text");
        var appended = new CallResultRecorder<AppendResult>();
        var request = new AppendRequest(
            PayloadKind.Text, System.Text.Encoding.UTF8.GetBytes(text), NodeStateHarness.IdOf(text), appended)
        {
            Header = MessageHeader.Create(default, key is null ? subject : subject.WithKey(key, removes: false)),
        };
        Assert.Null(_node.Queue.TryAdd(request, out _));
        _node.Node.ProcessAppends(_node.At);
        Assert.IsType<Appended>(appended.Outcome);
    }
}
