namespace FloodActors.Hosting.Tests;

/// <summary>Tests consumer groups on a topic with several types.</summary>
[Trait("Tier", "Integration")]
public sealed class EventTypeGroupTests : EventTypeTest
{
    [Theory, InlineData("content"), InlineData("sequence")]
    public async Task Group_passes_over_stored_and_new_siblings_without_lag_or_dead_letters(string ids)
    {
        Flood[] nodes = [await StartAsync(ids: ids), await StartAsync(ids: ids), await StartAsync(ids: ids)];
        var events = nodes[0].Topic<OrderEvent>("events");
        for (var i = 0; i < 50; i++) await events.PublishAsync(new Paid(i));
        var members = await Task.WhenAll(nodes[1..].Select(node => node.Topic<Refunded>("events")
            .ConsumeAsync("refunds", RecordAsync, new() { OrderingKey = refund => $"{refund.Id}" })));
        await WhenSharingAsync(members);
        for (var i = 0; i < 50; i++) await events.PublishAsync(i == 40 ? new Refunded(i) : new Paid(i));

        await ExpectAsync(new Refunded(40));
        foreach (var node in nodes)
            await Eventually.HoldsAsync(
                async () => await node.GetGroupsAsync() is [{ Lag: 0, DeadLetters: 0, Problems: [] }], "none lags");
        Assert.Single(Received);
        Assert.Empty(await WarningsAsync("type"));
    }

    [Fact]
    public async Task Siblings_neither_end_a_pause_nor_wait_for_its_end()
    {
        var flood = await StartAsync();
        var member = await flood.Topic<Refunded>("events").ConsumeAsync(
            "refunds", _ => throw new IOException("Down."), new() { PauseAfterFailures = 1, MaxAttempts = null });
        var events = flood.Topic<OrderEvent>("events");
        await events.PublishAsync(new Refunded(1));
        await Eventually.Holds(() => member.Status.State == GroupState.Paused, "the member pauses");

        for (var i = 0; i < 500; i++) await events.PublishAsync(new Paid(i));
        var last = await events.PublishAsync(new Refunded(2));
        await Log.ExpectAsync($"{last}");
        Assert.Equal((2, GroupState.Paused), (member.Status.Lag, member.Status.State));
    }

    [Fact]
    public async Task Members_of_different_types_report_a_problem_and_dead_letter_each_others_jobs()
    {
        var (first, second) = (await StartAsync(), await StartAsync());
        var payments = await first.Topic<Paid>("events").ConsumeAsync("billing", RecordAsync);
        var refunds = await second.Topic<Refunded>("events").ConsumeAsync("billing", RecordAsync);
        await WhenSharingAsync(payments, refunds);
        await Eventually.Holds(() => HasConflict(payments) && HasConflict(refunds), "both report the conflict");

        for (var i = 0; i < 40; i++) await first.Topic<OrderEvent>("events").PublishAsync(new Paid(i));
        await Eventually.HoldsAsync(
            async () => Received.Count + (await payments.DeadLetters.ListAsync()).Count == 40, "no job is lost");
        await refunds.DisposeAsync();
        await Eventually.Holds(() => !HasConflict(payments), "the conflict ends");
        await payments.DeadLetters.RetryAsync();
        await Eventually.Holds(() => Received.OfType<Paid>().Distinct().Count() == 40, "every job is handled");

        static bool HasConflict(GroupConsumer member) =>
            member.Status.Problems.Any(problem => problem.Contains("its own group", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Member_warns_if_a_stopped_member_expected_another_type()
    {
        var flood = await StartAsync();
        await (await flood.Topic<Paid>("events").ConsumeAsync("billing", RecordAsync)).DisposeAsync();
        await flood.Topic<Refunded>("events").ConsumeAsync("billing", RecordAsync);
        Assert.Matches("'refunded'.*'paid'", await Log.ExpectAsync("its own group"));
    }

    [Fact]
    public async Task Undecodable_messages_a_throwing_ordering_key_and_unrelated_types_get_one_warning_each()
    {
        var flood = await StartAsync(services => services.AddFloodConsumer<Recorder<Paid>, Paid>(
            "events", "billing", new() { MaxAttempts = 1, OrderingKey = _ => throw new FormatException("No key.") }));
        await flood.SubscribeAsync<UserDeleted>("events", _ => Task.CompletedTask);
        foreach (var type in new[] { "lost", "lost", "paid", "paid" })
            await PublishJsonAsync(flood, $$"""{"$type":"{{type}}","Id":1}""");

        await Eventually.HoldsAsync(
            async () => await flood.GetGroupsAsync() is [{ Lag: 0, DeadLetters: 2 }], "the unknown types fail");
        await ExpectAsync(new Paid(1), new Paid(1));
        foreach (var text in new[] { "OrderingKey", "cannot decode a message" })
            Assert.Matches("Recorder.*'billing'.*'events'", Assert.Single(await WarningsAsync(text)));
        Assert.Single(await WarningsAsync("not routed"));
    }

    private static Task WhenSharingAsync(params GroupConsumer[] members) => Eventually.Holds(
        () => members.All(member => member.Status.Members.Count(one => one.Partitions > 0) == members.Length),
        "the members share the partitions");
}
