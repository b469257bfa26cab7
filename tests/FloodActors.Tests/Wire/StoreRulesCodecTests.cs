using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

public sealed class StoreRulesCodecTests
{
    [Fact]
    public void Store_options_match_the_golden_bytes_and_keep_their_order()
    {
        var bytes = Encode("a.b: store = on", "c: keys = 5", "a.>, d: capacity = 1, store = off");
        Assert.Equal("+a.b\n-a.>, d\n"u8, bytes);
        var rules = StoreRulesCodec.Decode(bytes);
        string[] topics = ["a.b", "a.c", "c", "d"];
        Assert.Equal(["a.c", "d"], topics.Where(topic => rules.DisablingRuleOf(topic) is not null));
        Assert.Empty(Encode("a.b: store = on", "c: keys = 5"));
    }

    [Fact]
    public void Rules_beyond_the_limit_are_left_out_whole()
    {
        var bytes = Encode([.. Enumerable.Range(10_000, 2000).Select(number => $"{number}: store = off")]);
        Assert.Equal(StoreRulesCodec.MaxBytes, bytes.Length);
        Assert.All(StoreRulesCodec.Decode(bytes).StoreRules, rule => Assert.Equal(5, rule.Pattern.Length));
    }

    [Fact]
    public void Damaged_lines_are_skipped_and_control_characters_never_reach_a_log()
    {
        byte[] bytes = [.. "\n-\n?a\n-b\u001b\n"u8, 0xFF, .. "\n-truncated"u8];
        Assert.Equal("b ", Assert.Single(StoreRulesCodec.Decode(bytes).StoreRules).Pattern);
    }

    private static byte[] Encode(params string[] rules) =>
        StoreRulesCodec.Encode(TopicRules.Of(new FloodSettings { Topics = rules }));
}
