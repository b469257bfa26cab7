namespace FloodActors.Tests.Model;

/// <summary>Tests the rules in <c>flood.topics</c>.</summary>
public sealed class TopicRulesTests
{
    [Fact]
    public void First_matching_rule_that_sets_an_option_wins()
    {
        var rules = Rules("a.b: keys = 1", "a.*: keys=2, may-repeat", "*: may-repeat = off, keys = 3", "x:y: keys = 4");
        Assert.Equal([1, 2, 3, 3], new[] { "a.b", "a.c", "b", "a\nb" }.Select(Keys));
        Assert.Equal([true, true, false], new[] { "a.b", "a.", "axb" }.Select(rules.MayRepeat));
        Assert.Equal(4, Rules("x:y: keys = 4").MaxKeysOf("x:y"u8));
        // The library's internal topics ($flood.*) have no key limit, even though the rule for "*" matches them.
        Assert.Equal(int.MaxValue, Keys("$flood.nodes"));

        int Keys(string topic) => rules.MaxKeysOf(System.Text.Encoding.UTF8.GetBytes(topic));
    }

    [Theory]
    [InlineData("keys = 5", "colon"), InlineData(": keys = 5", "colon"), InlineData("a: keys", "whole number")]
    [InlineData("a: keys = -1", "whole number"), InlineData("a: may-repeat = often", "on or off")]
    [InlineData("a: keep-for = 5", "12h"), InlineData("a: keep-for = 30d", "flood.store.keep-for")]
    [InlineData("a: keep-bytes = 1", "100 MiB"), InlineData("a: keep-bytes = 2 GiB", "flood.store.keep-bytes")]
    [InlineData("a: keep-count = 0", "of at least 1,"), InlineData("a: keep-for = 99999999999999999999d", "12h")]
    [InlineData("a: capacity = 0", "of at least 1,"), InlineData("a: capacity = 5000000000", "of at least 1,")]
    [InlineData("a: capacity-bytes = 10", "10 MiB"), InlineData("a: capacity = 1k", "whole number")]
    [InlineData("a: kyes = 5", "unknown option"), InlineData("a:", "unknown option")]
    [InlineData("a: store = disk", "on or off")]
    [InlineData("a: keep-for = 86400", "12h"), InlineData("a: keep-for = 24:00:00", "12h")]
    public void Invalid_rule_fails_validation_and_is_named_in_the_error(string line, string why)
    {
        var settings = new FloodSettings { Topics = ["b: keys = 1", line] };
        var error = Assert.Throws<FloodConfigurationException>(settings.Validate);
        Assert.Contains($"'{line}'", error.Message, StringComparison.Ordinal);
        Assert.Contains(why, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void First_matching_rule_with_a_store_option_decides_whether_a_topic_is_stored()
    {
        var rules = Rules("prices.eur: store = on", "prices.*: store = off, keys = 5", "*: may-repeat");
        Assert.Equal([false, true, false, false], new[] { "prices.eur", "prices.usd", "orders", "" }.Select(Passes));
        Assert.False(Rules("*: store = off").IsUnstored(Header("$flood.nodes"))); // reserved topics are always stored
        Assert.Contains(
            "'prices.*: store = off, keys = 5'", rules.WhyNotStored("prices.usd"), StringComparison.Ordinal);
        Assert.Null(rules.WhyNotStored("prices.eur"));
        // The cache of matched topics is bounded, because peers choose topic names. Matching must still work when it
        // overflows.
        for (var i = 0; i < 2 * TopicRules.MaxCachedTopics; i++) Assert.True(Passes($"prices.{i}"));

        bool Passes(string topic) => rules.IsUnstored(topic.Length == 0 ? null : Header(topic));

        static byte[] Header(string topic) => MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text"));
    }

    [Fact]
    public void Each_retention_limit_comes_from_the_first_rule_that_sets_it()
    {
        var rules = Rules(
            "a.b: keep-count = 5", "a.*: keep-for = 90m, keep-count=6", "*: keep-for=2d, keep-bytes = 1MiB");
        Assert.Equal([5, 90 * TimeSpan.TicksPerMinute, 1 << 20], Of("a.b"));
        Assert.Equal([6, 90 * TimeSpan.TicksPerMinute, 1 << 20], Of("a.c"));
        Assert.Equal([2 * TimeSpan.TicksPerDay, 1 << 20], Of("b"));
        // Internal topics ($flood.*) and messages without a topic match no rule and use the store's general retention.
        Assert.Empty(Of("$flood.work"));
        Assert.Empty(Of(""));

        IEnumerable<long> Of(string topic) => rules.LimitsOf(System.Text.Encoding.UTF8.GetBytes(topic))
            .Select(limit => rules.Limits[limit]).OrderBy(limit => limit.Unit switch
            {
                RetentionUnit.Messages => 0,
                RetentionUnit.Ticks => 1,
                _ => 2,
            }).Select(limit => limit.Max);
    }

    [Fact]
    public void First_matching_rule_with_a_capacity_selects_the_topic_buffer()
    {
        var rules = Rules("a.b: keys = 5", "a.*: capacity = 7", "*: capacity-bytes = 1 MiB");
        Assert.Equal([0, 0, 1, null, null], new[] { "a.b", "a.c", "b", "", "$flood.work" }.Select(
            topic => rules.BufferIndexOf(System.Text.Encoding.UTF8.GetBytes(topic))));
        Assert.Equal(
            [(7, null), ((int?)null, 1L << 20)], rules.BufferRules.Select(rule => (rule.Capacity, rule.CapacityBytes)));
    }

    [Fact]
    public void Topic_at_its_key_limit_rejects_new_keys_while_other_topics_accept_them()
    {
        var node = new NodeStateHarness(s => s with { KeysMaxCount = 10, Topics = ["t: keys = 3"] });
        for (var i = 0; i < 3; i++) KeyValueTestHelpers.Set(node, $"k{i}", "x");
        Assert.Contains("flood.topics", KeyValueTestHelpers.SetRefused(node, "k3"), StringComparison.Ordinal);
        KeyValueTestHelpers.Set(node, "k0", "newer");
        KeyValueTestHelpers.Set(node, "k1", null);
        KeyValueTestHelpers.Set(node, "k3", "in the place of k1");
        Assert.Contains("the limit of 3 keys", KeyValueTestHelpers.SetRefused(node, "k1"), StringComparison.Ordinal);

        var other = new AppendRequest(PayloadKind.Text, "x"u8.ToArray(), default, null)
        {
            Header = MessageHeader.Create(
                default, TopicCodecAndKey.Of("limits", "text").WithKey("EUR/USD", removes: false)),
        };
        Assert.Null(node.State.SetKey(other, node.Time, out _));
    }

    private static TopicRules Rules(params string[] lines) => TopicRules.Of(new FloodSettings { Topics = lines });
}
