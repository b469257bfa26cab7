namespace FloodActors.Deployments;

/// <summary>Tests what the handlers of a service receive across real processes.</summary>
[Trait("Tier", "Integration")]
public sealed class EventTypeDeploymentTests
{
    [Theory]
    [InlineData(nameof(ShopVersion.WithoutType), false), InlineData(nameof(ShopVersion.IgnoringType), true)]
    [InlineData(nameof(ShopVersion.WithoutHandler), false)]
    public async Task Rolling_update_that_adds_a_handler_gives_each_handler_exactly_its_events(
        string earlierVersion, bool replacesDisks)
    {
        await using var shop = new ShopProcesses(3);
        for (var index = 0; index < 3; index++) shop.Start(index, Enum.Parse<ShopVersion>(earlierVersion));
        await shop.WhenJoinedAsync();

        for (var index = 0; index < 3; index++)
        {
            await shop.StopAsync(index);
            var before = CountOf(shop, "Cancelled");
            shop.Start(index, ShopVersion.WithHandler, replacesDisks);
            await shop.WhenJoinedAsync();
            await shop.UntilAsync(() => CountOf(shop, "Cancelled") >= before + 50, "cancellations are handled");
        }
        for (var index = 0; index < 3; index++) await shop.AskAsync(index, ShopApplication.Pause);

        var published = shop.Events("published").Select(one => (one.Kind, one.Key)).Order().ToList();
        await shop.UntilAsync(() => shop.Events("handled").Count >= published.Count, "every event is handled");
        var handled = shop.Events("handled");
        Assert.Equal(published, handled.Select(one => (one.Kind, one.Key)).Order());
        Assert.All(
            handled.GroupBy(one => one.Key), order => Assert.Equal("Placed", order.MinBy(one => one.Timestamp)!.Kind));
    }

    [Fact]
    public async Task Rolling_update_loses_no_event_when_an_old_and_an_updated_member_are_killed()
    {
        await using var shop = new ShopProcesses(3);
        for (var index = 0; index < 3; index++) shop.Start(index, ShopVersion.WithoutHandler);
        await shop.WhenJoinedAsync();

        // The second step kills the only updated member while the old members are on standby.
        foreach (var index in new[] { 0, 0, 1, 2 })
        {
            await shop.KillAsync(index);
            var before = CountOf(shop, "Cancelled");
            shop.Start(index, ShopVersion.WithHandler);
            await shop.WhenJoinedAsync();
            await shop.UntilAsync(() => CountOf(shop, "Cancelled") >= before + 50, "cancellations are handled");
        }
        for (var index = 0; index < 3; index++) await shop.AskAsync(index, ShopApplication.Pause);

        var published = shop.Events("published").Select(one => (one.Kind, one.Key)).ToHashSet();
        await shop.UntilAsync(
            () => published.IsSubsetOf(shop.Events("handled").Select(one => (one.Kind, one.Key))),
            "every event is handled");
    }

    [Theory]
    [InlineData(ShopApplication.Price, 3, 1, 300), InlineData(ShopApplication.Price, 5, 64, 2000)]
    [InlineData(ShopApplication.Ask, 3, 16, 300)]
    public async Task Handlers_find_the_map_value_that_was_set_before_their_message(
        string command, int replicas, int callers, int size)
    {
        const int Count = 10_000;
        await using var shop = new ShopProcesses(replicas);
        for (var index = 0; index < replicas; index++) shop.Start(index, ShopVersion.Pricing);
        await shop.WhenJoinedAsync();

        await shop.SendAsync(0, $"{command} {Count} {callers} {size}");

        // Each replica gets every query and every message, and one member of the group gets each message.
        var calls = Count * (command == ShopApplication.Ask ? replicas : replicas + 1);
        await shop.UntilAsync(() => shop.Events("handled").Count >= calls, "every item is handled");
        Assert.Equal(0, CountOf(shop, "Missed"));
    }

    private static int CountOf(ShopProcesses shop, string kind) =>
        shop.Events("handled").Count(one => one.Kind == kind);
}
