using FloodActors.Presence;

namespace FloodActors.Groups.Tests;

public sealed class DepartureTests
{
    [Theory, InlineData(true), InlineData(false)]
    public void Unreachable_node_without_responders_has_left_only_if_it_has_announced_that(bool isLeaving)
    {
        var database = new LinkStateDatabase(new("a", "a", default, [], []));

        database.OnAdvertisement("b", new("b", "b", default, [], []) { IsLeaving = isLeaving }, now: 0);

        Assert.Equal(isLeaving, database.HasLeft("b"));
    }
}
