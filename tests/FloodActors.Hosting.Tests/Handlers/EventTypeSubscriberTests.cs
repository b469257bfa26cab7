using Akka.Actor;
using Akka.Actor.Dsl;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which messages of a topic with several types reach each form of subscriber.</summary>
public sealed class EventTypeSubscriberTests : EventTypeTest
{
    [Fact]
    public async Task Every_form_of_subscriber_passes_over_a_sibling_type()
    {
        var flood = await StartAsync(services => services.AddFloodSubscriber<Recorder<Refunded>, Refunded>("events"));
        var refunds = flood.Topic<Refunded>("events");
        IAsyncDisposable[] subscriptions =
        [
            await refunds.SubscribeAsync(RecordAsync),
            await flood.SubscribeAsync<Refunded>("*", RecordAsync),
            await refunds.SubscribeAsync(RecordAsync, new() { DurableName = "lambda" }),
            await refunds.SubscribeAsync(Actor(replies: false)),
            await refunds.SubscribeAsync(Actor(replies: true), new SubscriptionOptions { DurableName = "actor" }),
        ];
        IAsyncEnumerable<TopicMessage<Refunded>>[] loops =
        [
            refunds.MessagesAsync(), refunds.MessagesAsync(StartPosition.Live), refunds.ReadAsync(),
        ];

        await flood.Topic<string>("events").PublishAsync("""{"Id":16,"$type":"paid"}""");
        foreach (var value in new OrderEvent[] { new Paid(17), new Refunded(18), new Paid(19) })
            await flood.Topic<OrderEvent>("events").PublishAsync(value);

        await ExpectAsync([.. Enumerable.Repeat(new Refunded(18), subscriptions.Length + 1)]);
        await Eventually.HoldsAsync(
            async () => (await flood.Store.ListSubscriptionsAsync()).All(one => one is { Behind: 0, SetAside: 0 }),
            "none lags");
        foreach (var loop in loops) Assert.Equal(new Refunded(18), (await loop.FirstAsync()).Value);
        Assert.Empty(await WarningsAsync("'events'"));
    }

    [Fact]
    public async Task Map_has_only_the_keys_whose_latest_value_has_its_type()
    {
        var flood = await StartAsync();
        await using var all = await flood.MapAsync<OrderEvent>("events");
        await all.SetAsync("a", new Paid(1));
        await all.SetAsync("b", new Refunded(2));
        await using var paid = await flood.MapAsync<Paid>("events");
        Assert.Equal(["a"], paid.Keys);
        Assert.Empty(await WarningsAsync("was skipped"));

        await all.SetAsync("a", new Refunded(1));
        await Eventually.Holds(() => paid.Count == 0, "the key leaves the map");
    }

    [Fact]
    public async Task Query_of_a_sibling_type_fails()
    {
        var flood = await StartAsync();
        await flood.AnswerAsync<Refunded, int>("id", refund => Task.FromResult(refund.Id));
        var result = await flood.AskAllAsync<OrderEvent, int>("id", new Paid(17), Eventually.DefaultTimeout);
        Assert.Contains("Paid", Assert.Single(result.Failed).Value);
    }

    [Fact]
    public async Task Retry_removes_a_dead_letter_of_a_sibling_type()
    {
        var flood = await StartAsync();
        var durable = new SubscriptionOptions { DurableName = "refunds" };
        var earlier = await flood.SubscribeAsync<OrderEvent>(
            "events", _ => throw new DeadLetterException("No refund."), durable);
        await flood.Topic<OrderEvent>("events").PublishAsync(new Paid(17));
        await Eventually.HoldsAsync(
            async () => await flood.Store.ListSubscriptionsAsync() is [{ SetAside: 1 }], "it has failed");
        await earlier.DisposeAsync();

        var later = await flood.SubscribeAsync<Refunded>("events", RecordAsync, durable);
        await later.DeadLetters.RetryAsync();
        await Eventually.HoldsAsync(
            async () => await flood.Store.ListSubscriptionsAsync() is [{ SetAside: 0 }], "it is removed");
        Assert.Empty(Received);
    }

    [Fact]
    public async Task Only_unrelated_types_in_one_topic_get_a_warning_and_they_still_read_every_message()
    {
        var flood = await StartAsync(services => services
            .AddFloodSubscriber<Recorder<UserCreated>, UserCreated>("users")
            .AddFloodSubscriber<Recorder<UserDeleted>, UserDeleted>("users")
            .AddFloodSubscriber<Recorder<Paid>, Paid>("events")
            .AddFloodSubscriber<Recorder<Refunded>, Refunded>("events")
            .AddFloodSubscriber<Recorder<OrderEvent>, OrderEvent>("events"));
        await flood.SubscribeAsync<UserDeleted>("users", _ => Task.CompletedTask);
        await flood.SubscribeAsync<System.Text.Json.JsonElement>("events", RecordAsync);

        Assert.Matches(
            "'users'.*UserCreated.*UserDeleted.*JsonDerivedType", Assert.Single(await WarningsAsync("not routed")));
        await flood.Topic<UserCreated>("users").PublishAsync(new(1, "Ann"));
        await Eventually.Holds(() => Received.Contains(new UserDeleted(1)), "the other shape is read");
    }

    [Fact]
    public async Task Types_are_compared_only_for_a_limited_number_of_topics()
    {
        var flood = await StartAsync();
        for (var i = 0; i <= 256; i++) await flood.SubscribeAsync<UserCreated>($"users-{i}", RecordAsync);
        await flood.SubscribeAsync<UserDeleted>("users-255", RecordAsync);
        await flood.SubscribeAsync<UserDeleted>("users-256", RecordAsync);
        Assert.Contains("users-255", Assert.Single(await WarningsAsync("not routed")));
    }

    [Fact]
    public async Task Text_that_binds_no_member_is_undecodable()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<UserCreated>(
            "users", RecordAsync, new() { OnUndecodable = _ => Received.Enqueue("refused") });
        foreach (var text in new[] { """{"ping":true}""", "{}", """{"id":1,"x":{}}""", """{"full_name":"Ann"}""" })
            await flood.Topic<string>("users").PublishAsync(text);
        await ExpectAsync("refused", "refused", new UserCreated(1, null!), new UserCreated(0, "Ann"));

        await flood.Topic<string>("events").AppendAsync("""{"$type":"paid","ping":true}""", "a");
        await flood.Topic<string>("events").AppendAsync("""{"$type":"closed"}""", "b");
        await using var map = await flood.MapAsync<OrderEvent>("events");
        Assert.Equal(["b"], map.Keys);
    }

    [Fact]
    public async Task Text_binds_the_members_of_a_nullable_struct()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<(int, int)?>(
            "pairs", RecordAsync, new() { OnUndecodable = _ => Received.Enqueue("refused") });
        foreach (var text in new[] { """{"ping":true}""", """{"Item1":1}""" })
            await flood.Topic<string>("pairs").PublishAsync(text);
        await ExpectAsync("refused", (1, 0));
    }

    [Fact]
    public async Task Undecodable_messages_get_one_warning_for_each_subscriber_with_its_topic_and_handler()
    {
        var flood = await StartAsync(services => services.AddFloodSubscriber<Recorder<Paid>, Paid>("*"));
        foreach (var name in new[] { null, "first", "second" })
            await flood.SubscribeAsync<Paid>("events", RecordAsync, new() { DurableName = name });
        foreach (var type in new[] { "lost", "found", "paid" })
            await PublishJsonAsync(flood, $$"""{"$type":"{{type}}","Id":{{(type == "paid" ? 1 : 0)}}}""");

        await ExpectAsync([.. Enumerable.Repeat(new Paid(1), 4)]);
        foreach (var handler in new[] { "Recorder", "RecordAsync cannot", "'first'", "'second'" })
        {
            await Log.ExpectAsync(handler);
            Assert.Matches("'events'.*lost", Assert.Single(await WarningsAsync(handler)));
        }
    }

    [Fact]
    public async Task Durable_warning_names_the_handler_even_if_there_are_other_dead_letters()
    {
        var flood = await StartAsync(services => services
            .AddFloodSubscriber<Recorder<Paid>, Paid>("events", new SubscriptionOptions { DurableName = "class" }));
        await flood.SubscribeAsync<Paid>(
            "events", _ => throw new DeadLetterException("Refused."), new() { DurableName = "failing" });
        foreach (var type in new[] { "paid", "lost", "lost" })
            await PublishJsonAsync(flood, $$"""{"$type":"{{type}}","Id":1}""");

        await Eventually.HoldsAsync(
            async () => (await flood.Store.ListSubscriptionsAsync()).Sum(one => one.SetAside) == 5,
            "all are dead-lettered");
        Assert.Collection(
            (await WarningsAsync("is unknown")).OrderBy(line => line.Contains("'failing'", StringComparison.Ordinal)),
            line => Assert.Matches("'class'.*'events'.*Recorder", line),
            line => Assert.Matches($"'failing'.*'events'.*{nameof(EventTypeSubscriberTests)}", line));
    }

    private IActorRef Actor(bool replies) => Services.GetRequiredService<ActorSystem>().ActorOf(actor =>
        actor.ReceiveAny((message, context) =>
        {
            Received.Enqueue(
                (message as TopicMessage<Refunded>)?.Value ?? (message as MessageContext<Refunded>)?.Value ?? message);
            if (replies) context.Sender.Tell(Akka.Done.Instance);
        }));
}
