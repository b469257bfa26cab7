using System.Text.Json;
using FloodActors.Topics;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the publisher's warning about unrelated plain classes in one topic.</summary>
public sealed class PublishedClassesWarningTests : EventTypeTest
{
    private const string Warning = "The unrelated classes";

    [Fact]
    public async Task Second_plain_class_of_a_topic_is_reported_once_for_each_way_of_sending()
    {
        var flood = await StartAsync();
        var publisher = Services.GetRequiredService<IFloodPublisher>();
        var objects = flood.Topic<object>("objects");

        foreach (var topic in new[] { "published", "objects", "appended", "scheduled" })
            await publisher.PublishAsync(topic, new UserCreated(1, "Ann"));
        for (var id = 0; id < 3; id++)
        {
            await publisher.PublishAsync("published", new UserDeleted(id));
            await publisher.PublishAsync("published", new Offer(id));
            await objects.PublishAsync(new UserCreated(id, "Ann"));
            await objects.PublishAsync(new UserDeleted(id));
            await flood.Topic<UserDeleted>("appended").AppendAsync(new UserDeleted(id));
            await publisher.ScheduleAsync("scheduled", new UserDeleted(id), DateTimeOffset.MaxValue);
        }

        var warnings = await WarningsAsync(Warning);
        Assert.Equal(["published", "objects", "appended", "scheduled"], warnings.Select(line => line.Split('\'')[1]));
        Assert.All(warnings, line => Assert.Matches("UserCreated and .*UserDeleted .*AddFloodJob", line));
    }

    [Fact]
    public async Task One_class_a_declared_hierarchy_untyped_values_and_separate_topics_are_not_reported()
    {
        var flood = await StartAsync();
        var publisher = Services.GetRequiredService<IFloodPublisher>();

        await publisher.PublishAsync("orders", new Paid(1));
        await publisher.PublishAsync("orders", new Refunded(1));
        await publisher.PublishAsync<object>("orders", new Closed());
        await publisher.PublishAsync("deleted", new UserDeleted(1));
        await publisher.PublishAsync("users", new UserCreated(1, "Ann"));
        await publisher.PublishAsync("users", new UserCreated(2, "Bob"));
        await publisher.PublishAsync("users", JsonElement.Parse("{}"));
        await publisher.PublishAsync("users", new { Id = 3 });
        foreach (var value in new object[] { "text", new[] { new Offer(1) }, new Dictionary<string, int>() })
            await publisher.PublishAsync("users", value);
        await flood.Topic<UserDeleted>("users").AppendAsync(new UserDeleted(1), key: "ann");

        Assert.Empty(await WarningsAsync(Warning));
    }

    [Fact]
    public async Task Derived_class_is_related_to_its_base_class_but_not_to_its_sibling()
    {
        await StartAsync();
        var publisher = Services.GetRequiredService<IFloodPublisher>();

        await publisher.PublishAsync("offers", new Offer(1));
        await publisher.PublishAsync("offers", new FirstOffer(1));
        await publisher.PublishAsync("offers", new Offer(1));
        Assert.Empty(await WarningsAsync(Warning));

        await publisher.PublishAsync("offers", new LastOffer(1));
        Assert.Matches("FirstOffer and .*LastOffer", Assert.Single(await WarningsAsync(Warning)));
    }

    [Fact]
    public async Task Only_the_first_topics_are_checked_and_a_check_of_a_known_class_allocates_nothing()
    {
        var flood = await StartAsync();
        for (var topic = 0; topic <= PublishedClassesWarning.MaxTopics; topic++)
            await flood.Topic<Offer>($"{topic}").PublishAsync(new(1));

        var before = GC.GetAllocatedBytesForCurrentThread();
        flood.PublishedClasses.Check(flood, "0", typeof(Offer));
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());

        await flood.Topic<UserDeleted>($"{PublishedClassesWarning.MaxTopics}").PublishAsync(new(1));
        await flood.Topic<UserDeleted>("0").PublishAsync(new(1));
        Assert.Contains("'0'", Assert.Single(await WarningsAsync(Warning)));
    }

    public record Offer(int Id);

    public sealed record FirstOffer(int Id) : Offer(Id);

    public sealed record LastOffer(int Id) : Offer(Id);
}
