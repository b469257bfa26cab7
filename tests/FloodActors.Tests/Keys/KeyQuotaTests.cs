using FloodActors.Keys;
namespace FloodActors.Tests.Keys;

/// <summary>Tests key quotas and their warnings.</summary>
public sealed class KeyQuotaTests
{
    [Fact]
    public void Nearly_full_warning_is_raised_once_before_the_key_quota_is_exhausted()
    {
        var node = new NodeStateHarness(s => s with { KeysMaxCount = 10, Topics = ["t: may-repeat, keys = 100"] });
        var warnings = node.Logged.Events;
        for (var i = 0; i < 8; i++)
        {
            Assert.Empty(warnings);
            KeyValueTestHelpers.Set(node, $"k{i}", "x");
        }
        Assert.Equal(new KeysNearlyFull(null, 8, 10, "flood.keys.max-count"), Assert.Single(warnings));
        Assert.EndsWith(
            "8 of 10 keys: remove some, or raise flood.keys.max-count on all nodes", $"{warnings[0]}",
            StringComparison.Ordinal);
        KeyValueTestHelpers.Set(node, "k8", "x");
        Assert.Single(warnings);
        // Tombstones do not count as used keys. The warning can be raised again once half of the quota has been freed.
        for (var i = 0; i < 6; i++) KeyValueTestHelpers.Set(node, $"k{i}", null);
        for (var i = 0; i < 6; i++) KeyValueTestHelpers.Set(node, $"k{i}", "again");
        Assert.Equal(2, warnings.Count);
    }

    [Fact]
    public void Topic_with_its_own_limit_has_its_own_warning()
    {
        var node = new NodeStateHarness(s => s with { KeysMaxBytes = 4000, Topics = ["t: keys = 5"] });
        var warnings = node.Logged.Events;
        for (var i = 0; i < 4; i++) KeyValueTestHelpers.Set(node, $"k{i}", "x");
        Assert.Equal(new KeysNearlyFull("t", 4, 5, "'keys' in flood.topics"), Assert.Single(warnings));
        KeyValueTestHelpers.Set(node, "k0", new string('x', 1800));
        var full = Assert.IsType<KeysNearlyFull>(warnings[1]);
        Assert.Equal((null, 4000, "flood.keys.max-bytes"), (full.Topic, full.Most, full.Setting));
    }

    [Fact]
    public void Keys_of_internal_topics_do_not_count_against_the_user_quota()
    {
        var node = new NodeStateHarness(s => s with { KeysMaxCount = 3 });
        for (var i = 0; i < 3; i++) KeyValueTestHelpers.Set(node, $"k{i}", "x");
        KeyValueTestHelpers.SetRefused(node, "k3");
        for (var i = 0; i < 1000; i++) Assert.Null(node.State.SetKey(Reserved(i), node.Time, out _));
        Assert.Equal((3, 1003), (node.State.Keys.UserCount, node.State.Keys.Count));
        KeyValueTestHelpers.Set(node, "k0", null);
        KeyValueTestHelpers.Set(node, "k3", "in its place");
        var forgotten = node.State.Keys.Watermarks.EvictedUpTo;
        // Churn in the keys of internal topics must not raise the highest evicted version that is recorded for user
        // keys.
        for (var i = 0; i < 2 * KeyTable.MaxReservedKeys; i++)
        {
            Assert.Null(node.State.SetKey(Reserved(1_000_000 + i), node.Time, out _));
            Assert.Null(node.State.SetKey(Reserved(1_000_000 + i, removes: true), node.Time, out _));
        }
        Assert.Equal(forgotten, node.State.Keys.Watermarks.EvictedUpTo);
        for (var i = 1000; i < KeyTable.MaxReservedKeys; i++)
            Assert.Null(node.State.SetKey(Reserved(i), node.Time, out _));
        Assert.Equal(RejectReason.KeysFull, node.State.SetKey(Reserved(-1), node.Time, out _)!.Reason);

        static AppendRequest Reserved(int i, bool removes = false) =>
            new(PayloadKind.Text, "x"u8.ToArray(), default, null)
        {
            Header = MessageHeader.Create(
                default, TopicCodecAndKey.Of("$flood.nodes", "text").WithKey($"{i}", removes)),
        };
    }
}
