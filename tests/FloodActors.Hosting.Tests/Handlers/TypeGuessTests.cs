using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Hosting.Admin;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests readers that do not know a message's type, and must guess whether it is meant for them.</summary>
public sealed class TypeGuessTests : EventTypeTest
{
    private const string Guess = "on a guess";
    private const int Count = 20;

    [Fact]
    public async Task Map_and_answer_read_values_without_a_type_after_their_type_has_changed()
    {
        var flood = await StartAsync();
        await using var stored = await flood.MapAsync<Untyped>("events");
        for (var id = 0; id < Count; id++) await stored.SetAsync($"{id}", new(id, 700));
        await flood.AnswerAsync<int, Untyped>("paid", id => Task.FromResult(new Untyped(id, 700)));

        await using var grown = await flood.MapAsync<Grown.Paid>("events");
        await using var shrunk = await flood.MapAsync<Shrunk.Paid>("events");
        await using var ambiguous = await flood.MapAsync<Restored.Paid>("events");

        Assert.Equal((Count, Count, Count), (grown.Count, shrunk.Count, ambiguous.Count));
        Assert.Equal(new Grown.Paid(7, 700, false), grown["7"]);
        Assert.Equal(new Grown.Paid(7, 700, false), await AskAsync<Grown.Paid>(flood, "paid"));
        Assert.Empty(await WarningsAsync("'events'"));
    }

    [Fact]
    public async Task Every_reader_warns_once_for_each_topic_in_which_it_passes_over_messages_without_a_type()
    {
        var flood = await StartAsync();
        var topic = flood.Topic<Grown.Paid>("events");
        await flood.SubscribeAsync<Grown.Paid>("*", RecordAsync);
        await topic.SubscribeAsync(RecordAsync, new() { DurableName = "audit" });

        await AppendAsync(flood, id => new Untyped(id, 700));
        await flood.Topic<Untyped>("other").PublishAsync(new(1, 700));
        await topic.PublishAsync(new(1, 700, true));

        await ExpectAsync(new Grown.Paid(1, 700, true), new Grown.Paid(1, 700, true));
        for (var i = 0; i < 2; i++) Assert.Single(await topic.ReadAsync().ToListAsync());
        var warnings = await WarningsAsync(Guess);
        Assert.Equal(4, warnings.Count);
        Assert.All(warnings, line => Assert.Matches("fit Refunded but not Paid.*default values.*new group", line));
        foreach (var text in new[] { "'audit'", "'other'", "ReadAsync" })
            Assert.Single(warnings, line => line.Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Subscriber_of_a_pattern_warns_only_for_a_limited_number_of_topics()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<Grown.Paid>("*", RecordAsync);
        for (var i = 0; i <= 256; i++) await flood.Topic<Untyped>($"events-{i}").PublishAsync(new(i, 700));
        await flood.Topic<Grown.Paid>("events").PublishAsync(new(1, 700, true));

        await ExpectAsync(new Grown.Paid(1, 700, true));
        Assert.Equal(256, (await WarningsAsync(Guess)).Count);
    }

    [Theory, InlineData(true), InlineData(false), Trait("Tier", "Integration")]
    public async Task Jobs_that_were_passed_over_are_reported_and_recovered_as_the_warning_says(bool hasGrown)
    {
        var flood = await StartAsync();
        await AppendAsync(flood, id => new Untyped(id, 700));
        await using (hasGrown
            ? await flood.Topic<Grown.Paid>("events").ConsumeAsync("billing", RecordAsync)
            : await flood.Topic<Shrunk.Paid>("events").ConsumeAsync("billing", RecordAsync))
            await WhenCountedAsync(flood, Count);
        Assert.Empty(Received);
        Assert.Matches("'billing'.*'events'.*Refunded but not Paid", Assert.Single(await WarningsAsync(Guess)));

        var restored = flood.Topic<Restored.Paid>("events");
        await restored.ConsumeAsync("billing-2", RecordAsync);
        await restored.SubscribeAsync(RecordAsync, new() { DurableName = "audit-2", Start = StartPosition.Oldest });

        await Eventually.Holds(() => Received.Count == 2 * Count, "both readers get every job");
        Assert.Equal(Count, Received.Distinct().Count());
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Count_of_guesses_is_the_same_on_every_node_and_outlives_the_members()
    {
        var (first, second, observer) = (await StartAsync(), await StartAsync(), await StartAsync());
        await AppendAsync(first, id => new Untyped(id, 700));
        var members = new List<GroupConsumer>();
        foreach (var node in new[] { first, second })
            members.Add(await node.Topic<Grown.Paid>("events").ConsumeAsync("billing", RecordAsync));
        foreach (var node in new[] { first, second, observer }) await WhenCountedAsync(node, Count);

        foreach (var member in members) await member.DisposeAsync();
        await Eventually.HoldsAsync(async () => await observer.GetGroupsAsync() is [{ Members: [] }], "all have left");
        await WhenCountedAsync(observer, Count);

        await first.Topic<Grown.Paid>("events").ConsumeAsync("billing", RecordAsync);
        await first.Topic<Untyped>("events").PublishAsync(new(Count, 700));
        await WhenCountedAsync(observer, Count + 1);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Group_with_several_handlers_warns_only_if_none_gets_the_message()
    {
        var flood = await StartAsync(services => services
            .AddFloodConsumer<Recorder<Shop.Placed>, Shop.Placed>("events", "billing")
            .AddFloodConsumer<Recorder<Shop.Cancelled>, Shop.Cancelled>("events", "billing"));
        await flood.Topic<FirstShop.Placed>("events").PublishAsync(new(1, "Ann"));
        await ExpectAsync(new Shop.Placed(1, "Ann"));
        Assert.Empty(await WarningsAsync(Guess));

        await flood.Topic<Untyped>("events").PublishAsync(new(1, 700));
        await WhenCountedAsync(flood, 1);
        Assert.Contains("fit Paid but not Placed or Cancelled", Assert.Single(await WarningsAsync(Guess)));
    }

    [Theory, InlineData("customer"), InlineData("Unlisted"), InlineData("client"), Trait("Tier", "Integration")]
    public async Task Unknown_type_is_passed_over_with_a_warning_only_if_it_has_the_members_of_the_reader(string type)
    {
        var flood = await StartAsync();
        var topic = flood.Topic<Tolerant.Recipient>("events");
        await topic.SubscribeAsync(RecordAsync);
        await topic.ConsumeAsync("mail", RecordAsync);
        var last = new Tolerant.Recipient(1, "Ann");

        await flood.Topic<Crm.Party>("events").PublishAsync(new Crm.Supplier(1, "DE02"));
        await flood.Topic<Tolerant.Sender>("events").PublishAsync(new(1, "Ann"));
        await topic.PublishAsync(last);
        await ExpectAsync(last, last);
        await WhenCountedAsync(flood, 0);
        Assert.Empty(await WarningsAsync(Guess));

        if (type == "customer") await AppendAsync(flood, id => new Crm.Customer(id, "Bob"));
        else if (type == "Unlisted") await AppendAsync(flood, id => new Crm.Unlisted(id, "Bob"));
        else await AppendAsync<IKind>(flood, id => new Client(id, "Bob"));
        await topic.PublishAsync(last);

        await ExpectAsync(last, last, last, last);
        await WhenCountedAsync(flood, Count);
        var warnings = await WarningsAsync(Guess);
        Assert.Equal(2, warnings.Count);
        Assert.All(warnings, line => Assert.Matches($"'{type}' is unknown.*Recipient.*discriminator.*IContact", line));
    }

    [Fact]
    public async Task Map_and_answer_read_an_unknown_type_but_not_a_known_sibling()
    {
        var flood = await StartAsync();
        await flood.Topic<Crm.Customer>("events").AppendAsync(new(1, "Ann"), "listed");
        await flood.Topic<Crm.Unlisted>("events").AppendAsync(new(2, "Bob"), "unlisted");
        await flood.Topic<Tolerant.Sender>("events").AppendAsync(new(3, "Cy"), "sibling");
        await flood.Topic<Crm.Supplier>("events").AppendAsync(new(4, "DE89"), "listed, with other members");
        await flood.AnswerAsync<int, Crm.Supplier>("supplier", id => Task.FromResult(new Crm.Supplier(id, "DE89")));
        await flood.AnswerAsync<int, Crm.Customer>("listed", id => Task.FromResult(new Crm.Customer(id, "Ann")));
        await flood.AnswerAsync<int, Tolerant.Sender>("sibling", id => Task.FromResult(new Tolerant.Sender(id, "Cy")));

        await using var tolerant = await flood.MapAsync<Tolerant.Recipient>("events");
        await using var strict = await flood.MapAsync<Mail.Recipient>("events");

        Assert.Equal(["listed", "unlisted"], tolerant.Keys.Order());
        Assert.Equal(["listed", "unlisted"], strict.Keys.Order());
        Assert.Equal(new Tolerant.Recipient(7, "Ann"), await AskAsync<Tolerant.Recipient>(flood, "listed"));
        Assert.Equal(new Mail.Recipient(7, "Ann"), await AskAsync<Mail.Recipient>(flood, "listed"));
        Assert.Null(await AskAsync<Tolerant.Recipient>(flood, "sibling"));
        Assert.Null(await AskAsync<Tolerant.Recipient>(flood, "supplier"));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Service_that_adds_a_type_with_the_same_members_in_a_rolling_update_gets_no_such_warning()
    {
        var old = await StartAsync(services => services
            .AddFloodConsumer<Recorder<TolerantShop.Placed>, TolerantShop.Placed>("events", "billing"));
        await Eventually.Holds(() => old.GetLocalGroups() is [{ State: GroupState.Active }], "the old member works");
        var updated = await StartAsync(services => services
            .AddFloodConsumer<Recorder<Updated.Placed>, Updated.Placed>("events", "billing")
            .AddFloodConsumer<Recorder<Updated.Amended>, Updated.Amended>("events", "billing"));

        await AppendAsync(updated, id => new Updated.Amended(id, "Ann"));

        await Eventually.Holds(() => Received.Count == Count, "the updated member handles the added type");
        await WhenCountedAsync(old, 0);
        Assert.Empty(await WarningsAsync(Guess));
    }

    private static async Task AppendAsync<T>(Flood flood, Func<int, T> create)
    {
        for (var id = 0; id < Count; id++) await flood.Topic<T>("events").AppendAsync(create(id)).OrThrow();
    }

    private static async Task<T?> AskAsync<T>(Flood flood, string name) =>
        (await flood.AskAllAsync<int, T>(name, 7, Eventually.DefaultTimeout)).Answers.Values.SingleOrDefault();

    /// <summary>Waits until the only group has no lag, and its JSON for the CLI and dashboard has a count.</summary>
    private static Task WhenCountedAsync(Flood flood, long count) => Eventually.HoldsAsync(
        async () =>
        {
            if (await flood.GetGroupsAsync() is not [{ Lag: 0 }] groups) return false;
            var group = JsonElement.Parse(AdminJson.BytesOf(GroupsJson.Of(groups)).Span).GetProperty("groups")[0];
            return (group.TryGetProperty("passedOverByGuess", out var shown) ? shown.GetInt64() : 0) == count;
        },
        $"the group has passed over {count} messages on a guess");

    /// <summary>Is stored as earlier releases stored an appended <c>Paid</c>: without a type.</summary>
    public sealed record Untyped(int Id, int Cents);

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind"), JsonDerivedType(typeof(Client), "client")]
    public interface IKind;

    public sealed record Client(int Id, string Name) : IKind;

    public static class Grown
    {
        [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Refunded), "refunded")]
        public interface IEvent;

        public sealed record Paid(int Id, int Cents, bool IsGift) : IEvent;

        public sealed record Refunded(int Id, int Cents) : IEvent;
    }

    public static class Shrunk
    {
        [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Refunded), "refunded")]
        public interface IEvent;

        public sealed record Paid(int Id) : IEvent;

        public sealed record Refunded(int Id, int Cents) : IEvent;
    }

    public static class Restored
    {
        [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Refunded), "refunded")]
        public interface IEvent;

        public sealed record Paid(int Id, int Cents, bool IsGift = false) : IEvent;

        public sealed record Refunded(int Id, int Cents) : IEvent;
    }

    public static class Crm
    {
        [JsonDerivedType(typeof(Customer), "customer"), JsonDerivedType(typeof(Supplier), "supplier")]
        public abstract record Party;

        public sealed record Customer(int Id, string Name) : Party;

        public sealed record Supplier(int Id, string Iban) : Party;

        public sealed record Unlisted(int Id, string Name) : Party;
    }

    public static class Mail
    {
        [JsonDerivedType(typeof(Recipient), "recipient"), JsonDerivedType(typeof(Sender), "sender")]
        public interface IContact;

        public sealed record Recipient(int Id, string Name) : IContact;

        public sealed record Sender(int Id, string Name) : IContact;
    }

    public static class Tolerant
    {
        [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
        [JsonDerivedType(typeof(Recipient), "recipient"), JsonDerivedType(typeof(Sender), "sender")]
        public interface IContact;

        public sealed record Recipient(int Id, string Name) : IContact;

        public sealed record Sender(int Id, string Name) : IContact;
    }

    /// <summary>The next version of <see cref="TolerantShop"/>.</summary>
    public static class Updated
    {
        [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
        [JsonDerivedType(typeof(Placed), "placed"), JsonDerivedType(typeof(Amended), "amended")]
        public interface IEvent;

        public sealed record Placed(int Id, string Customer) : IEvent;

        public sealed record Amended(int Id, string Customer) : IEvent;
    }
}
