using FloodActors.Keys;
using static FloodActors.Tests.KeyMapHarness;

namespace FloodActors.Tests.Keys;

/// <summary>Tests how a node recognizes the tombstones that other nodes derive from its value with a TTL.</summary>
public sealed class ExpiryTombstoneTests
{
    private readonly KeyMapHarness _node = new();

    [Fact]
    public void Final_tombstone_must_have_the_next_version_and_the_derived_author_of_a_value_with_a_TTL()
    {
        var (value, permanent) = (_node.Set("key", TimeSpan.FromSeconds(10)), _node.Set("permanent"));
        var author = ExpiryTombstones.FinalAuthorOf(value.Message.Author);

        Assert.True(ExpiryTombstones.IsFinalOf(value, value.Version + 1, author));
        Assert.False(ExpiryTombstones.IsFinalOf(value, value.Version + 2, author));
        Assert.False(ExpiryTombstones.IsFinalOf(value, value.Version + 1, Remote));
        Assert.False(ExpiryTombstones.IsFinalOf(permanent, permanent.Version + 1, author));
    }

    [Fact]
    public void Tombstones_of_different_authors_and_kinds_have_different_ids()
    {
        var incarnations =
            from author in (Origin[])[Remote, Remote with { Incarnation = 98UL << 40 }]
            from derived in (Origin[])
            [
                ExpiryTombstones.FinalAuthorOf(author), ExpiryTombstones.ProvisionalAuthorOf(author),
                LegacyAuthorOf(author),
            ]
            select derived.Incarnation;

        Assert.Equal(6, incarnations.Distinct().Count());
    }

    [Theory]
    [InlineData(0, true), InlineData(9_000, true), InlineData(9_001, false)]
    public void Legacy_tombstone_is_answered_with_the_value_while_a_second_of_its_TTL_remains(
        long elapsedMs, bool isSent)
    {
        var value = _node.Set("key", TimeSpan.FromSeconds(10));
        var author = LegacyAuthorOf(value.Message.Author);

        Assert.Equal(isSent, IsAnswered(value.Version, author));
        Assert.False(IsAnswered(value.Version - 1, author));
        Assert.False(IsAnswered(value.Version, Remote));

        bool IsAnswered(long version, Origin by) =>
            _node.Map.ReconcileAge(value, Record("key", version, removes: true, by), elapsedMs);
    }

    [Fact]
    public void Value_from_the_store_is_sent_with_an_estimated_age_even_if_no_time_has_passed()
    {
        _node.Set("key", TimeSpan.FromSeconds(10));
        _node.Restart();
        Assert.Null(_node.Map.ExpireNext(Start));

        var sent = _node.Map.ToSend(_node.Map.EntryOf("t", "key")!, Start.Now);
        Assert.Equal(new ElapsedTimeToLive(0, IsEstimate: true), ElapsedTimeToLive.Of(sent.Header));
    }

    /// <summary>The author of a provisional tombstone, as the stores of earlier builds can hold it.</summary>
    private static Origin LegacyAuthorOf(Origin author) =>
        author with { Incarnation = (author.Incarnation >> 32) & ~1UL };
}
