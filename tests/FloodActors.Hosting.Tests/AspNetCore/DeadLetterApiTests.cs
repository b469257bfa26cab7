using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the routes below <c>api/dead-letters</c>.</summary>
public sealed class DeadLetterApiTests
{
    private const string Everything = """{"subscription": "billing", "topic": "orders", "all": true}""";

    private readonly ConcurrentDictionary<int, bool> _failed = new();
    private readonly ConcurrentQueue<int> _handled = new();

    [Theory]
    [InlineData("group"), InlineData("subscription")]
    public async Task Operator_lists_discards_and_retries_dead_letters(string kind)
    {
        await using var node = await DashboardTestApp.StartAsync();
        await using var consumer = await DeadLetterThreeOrders(node, kind);
        var listed = (await List(node, kind)).ToDictionary(
            dead => dead.GetProperty("message").GetProperty("payload").GetInt32());
        Assert.Equal("Order 1 is invalid.", listed[1].GetProperty("reason").GetString());
        Assert.Equal(1, listed[1].GetProperty("attempts").GetInt32());

        Assert.Equal(1, await Change("discard", "id", listed[1].GetProperty("id")));
        Assert.Equal(0, await Change("retry", "id", listed[1].GetProperty("id")));
        Assert.Equal(1, await Change("retry", "id", listed[2].GetProperty("id")));
        await Eventually.HoldsAsync(async () => (await List(node, kind)).Count == 1, "one dead letter is left");
        Assert.Equal([2], _handled);
        Assert.Equal(1, await Change("retry", "all", true));
        await Eventually.HoldsAsync(async () => (await List(node, kind)).Count == 0, "the queue is empty");
        Assert.Equal([2, 3], _handled);

        async Task<int> Change(string action, string field, object value)
        {
            using var response = await node.Http.PostAsJsonAsync(
                $"dead-letters/{action}",
                new Dictionary<string, object> { [kind] = "billing", ["topic"] = "orders", [field] = value });
            response.EnsureSuccessStatusCode();
            return (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("count").GetInt32();
        }
    }

    [Theory]
    [InlineData("group"), InlineData("subscription")]
    public async Task Long_queue_is_counted_in_full_and_only_its_oldest_are_listed(string kind)
    {
        await using var node = await DashboardTestApp.StartAsync();
        await using var consumer = await DeadLetterThreeOrders(node, kind);
        for (var order = 4; order <= 110; order++) await node.Flood.Topic<int>("orders").PublishAsync(order);

        await Eventually.HoldsAsync(
            async () => (await node.Http.GetFromJsonAsync<JsonElement>($"dead-letters?{kind}=billing&topic=orders"))
                .GetProperty("total").GetInt32() == 110,
            "all orders are counted");
        var listed = (await List(node, kind))
            .ConvertAll(dead => dead.GetProperty("message").GetProperty("payload").GetInt32());
        Assert.Equal(100, listed.Count);
        Assert.Equal([1, 2, 3], listed.Take(3).Order());
    }

    [Fact]
    public async Task Unauthorized_cross_site_and_invalid_requests_change_nothing()
    {
        await using var node = await DashboardTestApp.StartAsync();
        await using var consumer = await DeadLetterThreeOrders(node, "subscription");
        using var stranger = new HttpClient { BaseAddress = node.Http.BaseAddress };
        foreach (var route in new[] { "groups", "dead-letters?subscription=billing&topic=orders" })
            Assert.Equal(HttpStatusCode.Forbidden, (await stranger.GetAsync(route)).StatusCode);
        string[] invalidBodies =
        [
            "", "[]", "{", """{"subscription": "billing", "topic": "orders"}""",
            Everything.Replace("true", "false"), Everything.Replace("true", "\"true\""),
            Everything.Replace("\"all\": true", "\"id\": \"7\""), Everything.Replace("topic", "Topic"),
            Everything.Replace("{", $"{{\"id\": \"{default(MessageId)}\","), Everything.Replace("billing", ""),
            Everything.Replace("{", "{\"group\": \"billing\","), Everything.Replace("billing", "\\ud800"),
            """{"group": "billing", "all": true}""",
        ];
        foreach (var route in new[] { "dead-letters/retry", "dead-letters/discard" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, await Post(stranger, route, Everything));
            Assert.Equal(
                HttpStatusCode.Forbidden, await Post(node.Http, route, Everything, origin: "https://other.example"));
            Assert.Equal(HttpStatusCode.UnsupportedMediaType, await Post(node.Http, route, Everything, "text/plain"));
            Assert.Equal(HttpStatusCode.MethodNotAllowed, (await node.Http.GetAsync(route)).StatusCode);
            Assert.Equal(HttpStatusCode.RequestEntityTooLarge, await Post(node.Http, route, Everything.PadRight(9000)));
            foreach (var body in invalidBodies)
                Assert.Equal((body, HttpStatusCode.BadRequest), (body, await Post(node.Http, route, body)));
        }
        Assert.Equal(HttpStatusCode.BadRequest, (await node.Http.GetAsync("dead-letters")).StatusCode);
        Assert.Equal(3, (await List(node, "subscription")).Count);
        Assert.Empty(_handled);

        Assert.Equal(HttpStatusCode.OK, await Post(node.Http, "dead-letters/discard", Everything));
        Assert.Empty(await List(node, "subscription"));
    }

    [Fact]
    public async Task Node_without_a_store_has_no_groups_and_names_the_missing_setting()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        Assert.Empty(await node.ListAsync("groups", "groups"));
        using var response = await node.Http.GetAsync("dead-letters?subscription=billing");
        Assert.Equal(HttpStatusCode.Conflict, response.StatusCode);
        Assert.Contains("flood.store.path", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static Task<List<JsonElement>> List(DashboardTestApp node, string kind) =>
        node.ListAsync($"dead-letters?{kind}=billing&topic=orders", "deadLetters");

    private static async Task<HttpStatusCode> Post(
        HttpClient http, string route, string body, string type = "application/json", string? origin = null)
    {
        using var request =
            new HttpRequestMessage(HttpMethod.Post, route) { Content = new StringContent(body, Encoding.UTF8, type) };
        if (origin is not null) request.Headers.Add("Origin", origin);
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private async Task<IAsyncDisposable> DeadLetterThreeOrders(DashboardTestApp node, string kind)
    {
        var orders = node.Flood.Topic<int>("orders");
        IAsyncDisposable consumer = kind == "group"
            ? await orders.ConsumeAsync("billing", FailOnce)
            : await orders.SubscribeAsync(FailOnce, new SubscriptionOptions { DurableName = "billing" });
        for (var order = 1; order <= 3; order++) await orders.PublishAsync(order);
        await Eventually.HoldsAsync(async () => (await List(node, kind)).Count == 3, "all orders are dead-lettered");
        return consumer;
    }

    private Task FailOnce(MessageContext<int> order)
    {
        if (_failed.TryAdd(order.Value, true)) throw new DeadLetterException($"Order {order.Value} is invalid.");
        _handled.Enqueue(order.Value);
        return Task.CompletedTask;
    }
}
