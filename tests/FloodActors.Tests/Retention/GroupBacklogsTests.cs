using FloodActors.Retention;

namespace FloodActors.Tests.Retention;

/// <summary>Tests which topics a full store refuses, and which group the refusal names.</summary>
public sealed class GroupBacklogsTests
{
    private const long MiB = 1 << 20;

    private readonly GroupBacklogs _backlogs = new(keepBytes: 16 * MiB);

    [Fact]
    public void Refusal_of_a_small_backlog_names_the_group_that_has_taken_its_room()
    {
        _backlogs.EndMeasurement(new Dictionary<string, (string, long)?>
        {
            ["live"] = ("billing", MiB), ["old tenant"] = ("export", 12 * MiB), ["other"] = ("audit", 3 * MiB),
            ["idle"] = ("mail", 0),
        });

        Assert.Null(_backlogs.Check("idle"u8));
        Assert.All(
            [_backlogs.Check("live"u8), _backlogs.Check("old tenant"u8)],
            refusal => Assert.EndsWith(
                "flood delete-group export --topic 'old tenant'", refusal!.Message, StringComparison.Ordinal));
        Assert.Contains("the topic 'live' refuses", _backlogs.Check("live"u8)!.Message, StringComparison.Ordinal);
        Assert.Equal(["old tenant", "other", "live", "idle"], _backlogs.All.Select(backlog => backlog.Topic));
    }
}
