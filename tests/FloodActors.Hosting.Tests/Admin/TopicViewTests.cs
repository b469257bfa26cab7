using System.Net.Http.Json;
using System.Text.Json;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <c>/api/topics</c>.</summary>
public sealed class TopicViewTests
{
    private static readonly SubscriptionOptions s_durable = new() { DurableName = "audit" };

    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task Topics_without_subscribers_or_messages_come_first_and_the_dashboard_is_no_subscriber()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        await using var peer = await DashboardTestApp.StartAsync("peer", hasStore: false);
        await peer.Flood.ConnectAsync(node.Flood.Actor);
        using var page = await node.Http.GetAsync("page", HttpCompletionOption.ResponseHeadersRead);
        await node.Flood.Topic<int>("order").SubscribeAsync(Ignore);
        await node.Flood.Topic<int>("eu.*").SubscribeAsync(Ignore);
        var before = DateTimeOffset.UtcNow;
        foreach (var topic in "orders eu.de eu.fr eu.de".Split(' ')) await peer.Flood.Topic<int>(topic).PublishAsync(1);

        await ExpectAsync(
            node, "order 0 no-messages", "TopicViewTests.Ignore handler 0 0 0", "orders 1 no-subscriber", "eu.* 3",
            "TopicViewTests.Ignore handler 3 0 0", "eu.de 2", "eu.fr 1");
        var found = Assert.Single(await node.ListAsync("topics?find=.FR", "topics"));
        Assert.Equal("[\"eu.*\"]", found.GetProperty("patterns").GetRawText());
        Assert.InRange(found.GetProperty("last").GetDateTimeOffset(), before, DateTimeOffset.UtcNow);
    }

    [Fact]
    public async Task Every_kind_of_subscriber_reports_its_waiting_handled_and_failed_messages()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var orders = node.Flood.Topic<int>("orders");
        await orders.SubscribeAsync(RefuseTwo);
        await orders.SubscribeAsync(RefuseTwo, s_durable);
        await using var consumer = await orders.ConsumeAsync("billing", RefuseTwo);
        await orders.SubscribeAsync(node.App.Services.GetRequiredService<ActorSystem>()
            .ActorOf(Props.Create(() => new WaitingActor(_release.Task)), "clerk"));
        await using var loop = orders.MessagesAsync().GetAsyncEnumerator();
        for (var i = 1; i <= 3; i++) await orders.PublishAsync(i);
        await loop.MoveNextAsync();

        await ExpectAsync(
            node, "orders 3", "/user/clerk actor 0 0 3", "TopicViewTests.RefuseTwo handler 0 0 3",
            "audit durable 0 0 3", "await foreach stream 1 0 2", "billing group 0 0 3");
        _release.SetResult();
        await ExpectAsync(
            node, "orders 3", "/user/clerk actor 3 0 0", "TopicViewTests.RefuseTwo handler 2 1 0",
            "audit durable 2 1 0", "await foreach stream 1 0 2", "billing group 2 1 0");
    }

    [Fact]
    public async Task Subscribers_count_the_messages_of_other_types_as_passed_over()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var placed = node.Flood.Topic<Shop.Placed>("events");
        await placed.SubscribeAsync(_ => Task.CompletedTask);
        await placed.SubscribeAsync(_ => Task.CompletedTask, s_durable);
        await using var consumer = await placed.ConsumeAsync("billing", _ => Task.CompletedTask);

        await placed.PublishAsync(new(1, "Ann"));
        for (var id = 1; id <= 2; id++) await node.Flood.Topic<Shop.Cancelled>("events").PublishAsync(new(id));

        await Eventually.HoldsAsync(
            async () => await node.ListAsync("topics", "topics") is [var topic]
                && topic.GetProperty("subscribers").EnumerateArray()
                    .Select(one => Fields(one, "handled", "failed", "passedOver")).ToList()
                    is ["1 0 2", "1 0 2", "1 0 2"],
            "each subscriber has passed over two messages");
    }

    [Fact]
    public async Task Group_call_that_times_out_counts_as_failed()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var orders = node.Flood.Topic<int>("orders");
        await using var consumer = await orders.ConsumeAsync(
            "billing", context => Task.Delay(Timeout.Infinite, context.Cancellation),
            new ConsumerOptions<int> { HandlerTimeout = TimeSpan.FromMilliseconds(10) });

        await orders.PublishAsync(1);

        await Eventually.HoldsAsync(
            async () => await node.ListAsync("topics", "topics") is [var topic]
                && topic.GetProperty("subscribers")[0].GetProperty("failed").GetInt64() > 0,
            "the call counts as failed");
    }

    [Fact]
    public async Task Undecodable_values_count_as_failed_and_ended_subscribers_disappear()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        var map = await node.Flood.Topic<int>("limits").MapAsync();
        var subscription = await node.Flood.Topic<int>("limits").SubscribeAsync(Ignore);
        await map.SetAsync("good", 1);
        await node.Flood.Topic<string>("limits").AppendAsync("many", key: "bad");

        await ExpectAsync(node, "limits 2", "FloodMap<Int32> map 1 1 0", "TopicViewTests.Ignore handler 1 1 0");
        await map.DisposeAsync();
        await subscription.DisposeAsync();
        await ExpectAsync(node, "limits 2 no-subscriber");
    }

    [Fact]
    public async Task Subscriber_to_all_topics_covers_every_topic_but_a_callback_for_links_does_not()
    {
        await using var links = await DashboardTestApp.StartAsync(
            hasStore: false, callbacks: new FloodCallbacks { OnConnect = _ => { } });
        await links.Flood.Topic<int>("orders").PublishAsync(1);
        await ExpectAsync(links, "orders 1 no-subscriber");

        await using var all = await DashboardTestApp.StartAsync(
            hasStore: false, callbacks: new FloodCallbacks { OnChange = _ => { } });
        await all.Flood.Topic<int>("orders").PublishAsync(1);
        await ExpectAsync(all, "0", "FloodCallbacks handler 1 0 0", "orders 1");
    }

    [Fact]
    public async Task Response_is_bounded_and_keeps_a_subscribed_topic_that_the_counters_have_no_space_for()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        await node.Flood.Topic<int>("user.10001").SubscribeAsync(Ignore);
        foreach (var users in Enumerable.Range(1, 10_001).Chunk(500))
            await Task.WhenAll(users.Select(async user => await node.Flood.Topic<int>($"user.{user}").PublishAsync(1)));

        var view = await node.Http.GetFromJsonAsync<JsonElement>("topics");

        Assert.Equal("10001 1", Fields(view, "total", "untracked"));
        Assert.Equal(500, view.GetProperty("topics").GetArrayLength());
        Assert.Equal("user.10001", Fields(view.GetProperty("topics")[499], "topic", "problem"));
    }

    [Fact]
    public async Task Route_refuses_the_requests_that_the_other_routes_refuse()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        Assert.Empty(await node.ListAsync("topics", "topics"));
        node.Http.DefaultRequestHeaders.Clear();

        using var response = await node.Http.GetAsync("topics");

        Assert.Equal(System.Net.HttpStatusCode.Forbidden, response.StatusCode);
    }

    /// <summary>Waits until the view has these lines: each topic, followed by its subscribers.</summary>
    private static async Task ExpectAsync(DashboardTestApp node, params string[] expected)
    {
        var giveUpAt = Environment.TickCount64 + 30_000; // in time to show the difference
        string[] lines = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                lines = [.. (await node.ListAsync("topics", "topics")).SelectMany(LinesOf)];
                return lines.SequenceEqual(expected) || Environment.TickCount64 > giveUpAt;
            },
            "the view is as expected");
        Assert.Equal(expected, lines);
    }

    private static IEnumerable<string> LinesOf(JsonElement topic) => topic.GetProperty("subscribers").EnumerateArray()
        .Select(subscriber => Fields(subscriber, "name", "kind", "handled", "failed", "waiting"))
        .Prepend(Fields(topic, "topic", "messages", "problem"));

    private static string Fields(JsonElement json, params string[] names) =>
        string.Join(' ', names.Select(name => json.GetProperty(name))).Trim();

    private static Task Ignore(MessageContext<int> context) => Task.CompletedTask;

    private async Task RefuseTwo(MessageContext<int> context)
    {
        await _release.Task;
        if (context.Value == 2) throw new DeadLetterException("Two is refused.");
    }

    private sealed class WaitingActor : ReceiveActor
    {
        public WaitingActor(Task release) => ReceiveAsync<TopicMessage<int>>(_ => release);
    }
}
