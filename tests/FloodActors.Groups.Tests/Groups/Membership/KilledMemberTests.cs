namespace FloodActors.Groups.Tests;

/// <summary>Real processes that are killed and started under load.</summary>
[Trait("Tier", "Integration")]
public sealed class KilledMemberTests : InFolder
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_the_messages_in_flight_on_a_killed_member_are_repeated(bool producerRunsPresence)
    {
        await using var producer = new DurableNode("producer", Folder).Start();
        if (producerRunsPresence) await producer.Flood.NodesAsync();
        await using MemberProcess a = new("a", Folder, producer.Address), killed = new("b", Folder, producer.Address),
            late = new("c", Folder, producer.Address);
        await Task.WhenAll(a.Start().WhenJoinedAsync(), killed.Start().WhenJoinedAsync());
        await using var publisher = new OrderPublisher(producer);
        await Eventually.Holds(
            () => a.Handled().Count > 50 && killed.Handled().Count > 50, "both members handle orders");

        await killed.KillAsync();
        await late.Start().WhenJoinedAsync();
        await Eventually.Holds(() => late.Handled().Count > 50, "the new member works");
        await publisher.DisposeAsync();
        await Eventually.Holds(
            () => Orders(a, killed, late).Distinct().Count() == publisher.Count, "every order is handled");

        Assert.Distinct(Orders(a, late));
        // Eight calls were in flight, and the completions of the last milliseconds were not reported yet.
        Assert.InRange(Orders(a, killed, late).Count - publisher.Count, 0, 100);
    }

    private static List<int> Orders(params MemberProcess[] members) =>
        [.. members.SelectMany(member => member.Handled()).Select(call => call.Order)];
}
