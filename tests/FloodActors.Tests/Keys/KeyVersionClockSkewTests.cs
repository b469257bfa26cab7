using static FloodActors.Tests.KeyValueTestHelpers;

namespace FloodActors.Tests.Keys;

/// <summary>
/// Key versions follow the wall clock (last writer wins). No write is lost silently, however wrong a clock is or
/// however it is corrected.
/// </summary>
public sealed class KeyVersionClockSkewTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(-2)]
    [InlineData(-20_000)] // a machine without a clock battery starts in 1970
    [InlineData(60_000)]
    public void Versions_stay_unique_when_a_clock_is_wrong_by_days_and_then_corrected(int days)
    {
        var node = new NodeStateHarness { WallShift = TimeSpan.FromDays(days) };
        Set(node, "a", "1");
        Set(node, "b", "1");
        node.WallShift = default;
        for (var i = 0; i < 10; i++) Set(node, $"c{i}", "1");
        node.WallShift = TimeSpan.FromDays(days);
        for (var i = 0; i < 10; i++) Set(node, $"d{i}", "1");
        var ids = node.State.Keys.Select(entry => entry.Message.Id).ToList();
        Assert.Equal(ids.Count, ids.Distinct().Count());
    }

    [Fact]
    public void Write_supersedes_an_evicted_tombstone_from_a_clock_that_was_days_ahead()
    {
        var early = new NodeStateHarness(s => s with { KeysMaxCount = 1 }, incarnation: 1);
        var late = new NodeStateHarness(incarnation: 2, name: "late") { WallShift = TimeSpan.FromDays(3) };
        var (toLate, toEarly) = (early.Connect("late", 2), late.Connect("early", 1));
        Set(late, "k", null);
        Transfer(late, toEarly, early, toLate);
        Set(early, "other", null); // evicts the tombstone
        Set(early, "k", "again");
        Transfer(early, toLate, late, toEarly);
        Assert.Equal("again", Value(late, "k"));
    }

    [Fact]
    public void Node_with_an_unset_clock_issues_versions_after_those_it_has_observed()
    {
        var node = new NodeStateHarness(incarnation: 9) { WallShift = TimeSpan.FromDays(-20_000) };
        var other = new NodeStateHarness(incarnation: 2, name: "other");
        var (toOther, toNode) = (node.Connect("other", 2), other.Connect("node", 9));
        Set(other, "seen", "1");
        Transfer(other, toNode, node, toOther);
        Set(other, "k", "an hour ago");
        node.Advance(TimeSpan.FromHours(1));
        Set(node, "k", "now"); // a concurrent write
        Transfer(node, toOther, other, toNode);
        Assert.Equal("now", Value(other, "k"));
    }

    [Fact]
    public void Later_write_wins_after_all_nodes_have_observed_a_clock_that_was_days_ahead()
    {
        var wrong = new NodeStateHarness(incarnation: 1, name: "wrong") { WallShift = TimeSpan.FromDays(2) };
        var one = new NodeStateHarness(incarnation: 3, name: "one");
        var two = new NodeStateHarness(incarnation: 2, name: "two");
        Set(wrong, "seen", "1");
        Transfer(wrong, wrong.Connect("one", 3), one, one.Connect("wrong", 1));
        Transfer(wrong, wrong.Connect("two", 2), two, two.Connect("wrong", 1));
        Set(one, "k", "first");
        Set(one, "k", "first again");
        two.Advance(TimeSpan.FromSeconds(1));
        Set(two, "k", "second");
        Transfer(two, two.Connect("one", 3), one, one.Connect("two", 2));
        Assert.Equal("second", Value(one, "k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Write_after_a_restart_supersedes_the_value_from_before_it_despite_a_clock_set_back(
        bool removes)
    {
        var other = new NodeStateHarness(incarnation: 2, name: "other");
        var before = new NodeStateHarness(incarnation: 5, name: "node") { WallShift = TimeSpan.FromDays(2) };
        Set(before, "k", removes ? null : "old");
        Transfer(before, before.Connect("other", 2), other, other.Connect("node", 5));

        var after = new NodeStateHarness(incarnation: 3, name: "node");
        Set(after, "k", "new");
        var (toOther, toNode) = (after.Connect("other", 2), other.Connect("node", 3));
        Transfer(other, toNode, after, toOther);
        Assert.Equal("new", Value(after, "k"));
        Transfer(after, toOther, other, toNode);
        Assert.Equal("new", Value(other, "k"));
        Assert.Empty(after.Events);
    }

    [Fact]
    public void Write_supersedes_values_written_by_several_earlier_runs_of_the_same_node()
    {
        var node = new NodeStateHarness(incarnation: 9, name: "node");
        Set(node, "k", "new");
        for (var life = 1ul; life <= 3; life++)
        {
            var before = new NodeStateHarness(incarnation: life, name: "node") { WallShift = TimeSpan.FromHours(life) };
            Set(before, "k", $"old {life}");
            var peer = $"was away since life {life}";
            Transfer(before, before.Connect("node", 9), node, node.Connect(peer, 10 + life));
            Assert.Equal("new", Value(node, "k"));
        }
        Assert.Empty(node.Events);
    }

    [Fact]
    public void Two_nodes_with_the_same_name_converge_after_bounded_rewrites()
    {
        var (one, two) = (new NodeStateHarness(name: "same"), new NodeStateHarness(incarnation: 2, name: "same"));
        var (toTwo, toOne) = (one.Connect("two", 2), two.Connect("one", 1));
        Set(one, "k", "1");
        Set(two, "k", "2");
        for (var i = 0; i < 10; i++)
        {
            Transfer(one, toTwo, two, toOne);
            Transfer(two, toOne, one, toTwo);
        }
        Assert.Empty(one.Pull(toTwo));
        Assert.Empty(two.Pull(toOne));
        Assert.Equal(Value(one, "k"), Value(two, "k"));
    }

    [Fact]
    public void Write_lost_to_clock_skew_of_more_than_a_day_is_reported()
    {
        var node = new NodeStateHarness(incarnation: 1);
        var logged = node.Logged.Events;
        var ahead = new NodeStateHarness(incarnation: 2, name: "ahead") { WallShift = TimeSpan.FromDays(3) };
        Set(ahead, "other", "1");
        Set(ahead, "k", "from the future");
        Set(node, "k", "lost");
        Transfer(ahead, ahead.Connect("node", 1), node, node.Connect("ahead", 2));
        Assert.Equal("from the future", Value(node, "k"));
        Assert.Equal(new ValueOverruled("t", "k", "ahead", DaysAhead: 3), Assert.Single(node.Events));
        Assert.Contains("clocks", node.Events[0].ToString(), StringComparison.Ordinal);
        Assert.Equal(node.Events, logged);
    }

    [Fact]
    public void Normal_overwrite_with_only_hours_of_clock_skew_is_not_reported_as_a_lost_write()
    {
        var node = new NodeStateHarness(incarnation: 1);
        var other = new NodeStateHarness(incarnation: 2, name: "other") { WallShift = TimeSpan.FromHours(5) };
        var (toOther, toNode) = (node.Connect("other", 2), other.Connect("node", 1));
        Set(node, "k", "1");
        Transfer(node, toOther, other, toNode);
        node.Advance(TimeSpan.FromDays(3));
        other.Advance(TimeSpan.FromDays(3));
        Set(other, "k", "2");
        Transfer(other, toNode, node, toOther);
        Assert.Equal("2", Value(node, "k"));
        Assert.DoesNotContain(node.Events, e => e is ValueOverruled);
    }

    [Fact]
    public void Huge_versions_from_a_peer_affect_only_their_own_keys()
    {
        var node = new NodeStateHarness();
        var peer = node.Connect("hostile", 9);
        foreach (var (key, version) in new[]
        {
            ("last", MessageHeader.MaxVersion - 3), ("far", MessageHeader.MaxVersion / 2),
            ("as far", MessageHeader.MaxVersion / 2),
        })
        {
            var header = MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text").WithKey(key, removes: false));
            MessageHeader.SetVersion(header, version);
            node.State.Receive(peer, NodeStateHarness.Batch(Entry(header, "x")), node.Time);
        }
        var ids = new HashSet<MessageId>();
        foreach (var key in (string[])["last", "last", "far", "as far", "far", "as far", "near"])
        {
            Set(node, key, "mine");
            Assert.True(ids.Add(node.State.Keys.LatestOf("t", key)!.Id), key);
        }
        Assert.Contains("used up", SetRefused(node, "last"), StringComparison.Ordinal);
        Set(node, "far", "still");
        Assert.InRange((long)node.State.Keys.LatestOf("t", "near")!.Id.Low, 0, MessageHeader.MaxVersion / 10);
    }
}
