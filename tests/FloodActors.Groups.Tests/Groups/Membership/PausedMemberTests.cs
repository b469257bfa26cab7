using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests a consumer process that is suspended and then resumes with an outdated partition assignment.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class PausedMemberTests : InFolder
{
    [LinuxTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_resumed_member_starts_nothing_that_the_others_have_taken_over(bool hasQuorum)
    {
        string[] voters = hasQuorum ? ["a", "b", "c"] : [];
        await using var producer = new DurableNode("producer", Folder).Start();
        await producer.Flood.NodesAsync();
        await using MemberProcess a = Member("a"), paused = Member("b"), c = Member("c");
        MemberProcess[] all = [a, paused, c];
        await Task.WhenAll(all.Select(member => member.Start().WhenJoinedAsync()));
        await using var publisher = new OrderPublisher(producer);
        await Eventually.Holds(() => all.All(member => member.Started().Count > 50), "all members handle orders");

        paused.Pause();
        var oldToken = paused.Started().Max(call => call.FencingToken);
        await Eventually.Holds(
            () => a.Started().Count(call => call.FencingToken > oldToken) > 200, "the others take over");
        var resumedAt = Environment.TickCount64;
        paused.Resume();
        await Eventually.Holds(
            () => paused.Started().Exists(call => call.FencingToken > oldToken), "the paused member resumes");
        await publisher.DisposeAsync();
        await Eventually.Holds(
            () => all.SelectMany(member => member.Handled()).DistinctBy(call => call.Order).Count() == publisher.Count,
            "every order is handled");

        Assert.DoesNotContain(paused.Started(), call => call.FencingToken <= oldToken && call.At > resumedAt);
        // Only messages that the paused member had started are redelivered, and they carry a higher fencing token.
        var startedAgain = all.SelectMany(member => member.Started()).OrderBy(call => call.FencingToken)
            .GroupBy(call => call.Order).SelectMany(calls => calls.Zip(calls.Skip(1)));
        Assert.All(startedAgain, pair => Assert.True(
            pair.First.Node == paused.Name && pair.First.FencingToken <= oldToken
            && pair.Second.FencingToken > oldToken));
        Assert.Distinct(a.Handled().Concat(c.Handled()).Select(call => call.Order));

        MemberProcess Member(string name) => new(name, Folder, producer.Address) { Voters = voters };
    }
}
