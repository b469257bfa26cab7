using System.Net;
using System.Net.Http.Json;
using System.Text.Json;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the routes that list jobs, show one job's status, cancel it and retry it now.</summary>
[Trait("Tier", "Integration")]
public sealed class JobControlApiTests : IAsyncLifetime
{
    private const string Error = "23505: duplicate key\n\nDETAIL: The key exists.";
    private const string UnknownId = "0123456789abcdef0123456789abcdef";

    private static readonly ConsumerOptions<string[]> HourlyRetries = new()
    {
        Backoff = new() { Initial = TimeSpan.FromHours(1), Max = TimeSpan.FromHours(1) }, PauseAfterFailures = null,
    };

    private DashboardTestApp _north = null!;

    private FloodTopic<string[]> Orders => _north.Flood.Topic<string[]>("orders");

    public async Task InitializeAsync() => _north = await DashboardTestApp.StartAsync(ids: MessageIdMode.Content);

    public async Task DisposeAsync() => await _north.DisposeAsync();

    [Fact]
    public async Task Status_has_each_group_s_state_failures_and_outcome()
    {
        await using var billing = await Orders.ConsumeAsync("billing", Handle, HourlyRetries);
        await using var shipping = await Orders.ConsumeAsync("shipping", _ => Task.CompletedTask);
        var id = await Orders.PublishAsync(["failing"]);

        var status = await WaitForAsync(_north, id, "retrying", "succeeded");

        Assert.Equal(($"{id}", "orders", "retrying"), (status.Text("id"), status.Text("topic"), status.Text("state")));
        var (failed, done) = (status.Rows("groups").First(), status.Rows("groups").Last());
        var failure = Assert.Single(failed.Rows("failures"));
        Assert.Equal((1, "north", Error), (failure.Number("attempt"), failure.Text("node"), failure.Text("error")));
        Assert.Equal(("shipping", "north"), (done.Text("group"), done.Text("node")));
        Assert.True(done.TryGetProperty("endedAt", out _) && done.TryGetProperty("duration", out _), $"{done}");
        var message = Assert.Single(await _north.ListAsync($"history?id={id}", "messages"));
        Assert.Equal(message.Number("position"), status.Number("position"));
    }

    [Fact]
    public async Task Unknown_id_has_an_unknown_state_and_no_command_applies_to_it()
    {
        var status = await _north.GetAsync($"jobs/status?id={UnknownId}");

        Assert.Equal("unknown", status.Text("state"));
        Assert.Contains("was not found", status.Text("note"));
        foreach (var route in (string[])["jobs/cancel", "jobs/retry"])
        {
            var result = await _north.PostAsync(route, new { id = UnknownId }, HttpStatusCode.NotFound);
            Assert.Equal("not-found", result.Text("outcome"));
            Assert.Contains("Nothing has been changed", result.Text("reason"));
        }
    }

    [Fact]
    public async Task Invalid_request_is_refused_with_the_reason()
    {
        foreach (var (route, reason) in ((string, string)[])
            [("jobs/status", "is missing"), ("jobs/status?id=7", "32 hex"), ("recurring/runs", "is missing")])
        {
            using var response = await _north.Http.GetAsync(route);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains(reason, await response.Content.ReadAsStringAsync());
        }
        foreach (var (body, reason) in ((object, string)[])
            [(new { }, "is missing"), (new { id = "7" }, "32 hex"), (new { id = UnknownId, grop = "a" }, "is unknown")])
            Assert.Contains(
                reason, (await _north.PostAsync("jobs/cancel", body, HttpStatusCode.BadRequest)).Text("reason"));
    }

    [Fact]
    public async Task Node_without_a_store_lists_a_running_job_first_and_cancels_it()
    {
        await using var observer = await DashboardTestApp.StartAsync("observer", false, MessageIdMode.Content);
        await observer.Flood.ConnectAsync(_north.Flood.Actor);
        await using var billing = await Orders.ConsumeAsync("billing", Handle, HourlyRetries);
        var (failing, hanging) = (await Orders.PublishAsync(["failing"]), await Orders.PublishAsync(["hanging"]));
        await WaitForAsync(observer, failing, "retrying");
        await WaitForAsync(observer, hanging, "running");
        await Eventually.HoldsAsync(async () => (await observer.GetAsync("jobs")).Number("total") == 2, "both show");

        var jobs = (await observer.PagesAsync("jobs?limit=1")).SelectMany(page => page.Rows("jobs")).ToList();

        Assert.Equal(
            [($"{hanging}", "running", "north", true, false), ($"{failing}", "retrying", "north", false, true)],
            jobs.Select(job => (
                job.Text("id"), job.Text("state"), job.Text("node"), job.TryGetProperty("startedAt", out _),
                job.TryGetProperty("nextAttemptAt", out _))));
        Assert.Equal($"{failing}", Assert.Single(await observer.ListAsync("retrying", "retrying")).Text("id"));

        using var response = await observer.Http.PostAsJsonAsync("jobs/cancel", new { id = $"{hanging}" });

        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        await WaitForAsync(observer, hanging, "cancelled");
        Assert.Single(await observer.ListAsync("jobs", "jobs"));
    }

    [Fact]
    public async Task Commands_affect_only_the_named_group_and_say_what_has_happened()
    {
        await using var billing = await Orders.ConsumeAsync("billing", Handle, HourlyRetries);
        await using var shipping = await Orders.ConsumeAsync("shipping", Handle, HourlyRetries);
        var id = await Orders.PublishAsync(["failing"]);
        await WaitForAsync(_north, id, "retrying", "retrying");
        var ambiguous = await _north.PostAsync("jobs/cancel", new { id = $"{id}" }, HttpStatusCode.BadRequest);
        Assert.EndsWith("Name one of 'billing', 'shipping'.", ambiguous.Text("reason"));

        var cancelled = await _north.PostAsync("jobs/cancel", new { id = $"{id}", group = "billing" });
        var retried = await _north.PostAsync("jobs/retry", new { id = $"{id}", group = "shipping" });

        Assert.Equal(
            """
            {"outcome":"applied","description":"The job is cancelled.","group":"billing","state":"cancelled",
            "unconfirmed":[]}
            """.ReplaceLineEndings(""),
            cancelled.GetRawText());
        Assert.Equal("applied", retried.Text("outcome"));
        await Eventually.HoldsAsync(
            async () => (await WaitForAsync(_north, id, "cancelled", "retrying")).Rows("groups")
                .Select(group => group.Rows("failures").Count()).SequenceEqual([1, 2]),
            "only shipping has made another attempt");
        foreach (var route in (string[])["jobs/cancel", "jobs/retry"])
        {
            var again = await _north.PostAsync(route, new { id = $"{id}", group = "billing" }, HttpStatusCode.Conflict);
            Assert.Equal(("unchanged", "cancelled"), (again.Text("outcome"), again.Text("state")));
            Assert.Equal(again.Text("description"), again.Text("reason"));
        }
    }

    [Fact]
    public async Task Cancellation_that_a_handler_ignores_is_only_accepted()
    {
        var release = new TaskCompletionSource();
        await using var billing = await Orders.ConsumeAsync("billing", _ => release.Task);
        var id = await Orders.PublishAsync(["stubborn"]);
        await WaitForAsync(_north, id, "running");

        var result = await _north.PostAsync("jobs/cancel", new { id = $"{id}" }, HttpStatusCode.Accepted);
        release.SetResult();

        Assert.Equal(("requested", "running"), (result.Text("outcome"), result.Text("state")));
        await WaitForAsync(_north, id, "succeeded");
    }

    [Theory, InlineData("jobs/cancel"), InlineData("jobs/retry")]
    public async Task Command_is_refused_to_strangers_to_other_sites_to_forms_and_to_GET(string route)
    {
        await using var billing = await Orders.ConsumeAsync("billing", Handle, HourlyRetries);
        var id = await Orders.PublishAsync(["failing"]);
        await WaitForAsync(_north, id, "retrying");
        var body = new { id = $"{id}" };
        using var stranger = new HttpClient { BaseAddress = _north.Http.BaseAddress };
        using var crossSite = new HttpRequestMessage(HttpMethod.Post, route)
        {
            Content = JsonContent.Create(body), Headers = { { "Origin", "http://other.example" } },
        };
        using var form = new StringContent(JsonSerializer.Serialize(body));

        using var anonymous = await stranger.PostAsJsonAsync(route, body);
        using var foreign = await _north.Http.SendAsync(crossSite);
        using var plain = await _north.Http.PostAsync(route, form);
        using var read = await _north.Http.GetAsync($"{route}?id={id}");

        Assert.Equal([403, 403, 415, 405], new[] { anonymous, foreign, plain, read }.Select(r => (int)r.StatusCode));
        Assert.Single((await WaitForAsync(_north, id, "retrying")).Rows("groups").Single().Rows("failures"));
    }

    [Fact]
    public async Task Node_whose_search_is_off_cancels_a_job_without_showing_its_errors()
    {
        await using var node = await DashboardTestApp.StartAsync(
            "south", ids: MessageIdMode.Content, configure: options => options.AllowMessageSearch = false);
        var orders = node.Flood.Topic<string[]>("orders");
        await using var billing = await orders.ConsumeAsync("billing", Handle, HourlyRetries);
        var id = await orders.PublishAsync(["failing"]);
        await Eventually.Holds(() => billing.Status.Members is [{ Failed: 1 }], "the job has failed");

        foreach (var route in (string[])["jobs", $"jobs/status?id={id}", "recurring/runs?job=report"])
        {
            using var response = await node.Http.GetAsync(route);
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        }
        Assert.DoesNotContain("23505", $"{await node.PostAsync("jobs/cancel", new { id = $"{id}" })}");
    }

    private static Task Handle(MessageContext<string[]> order) => order.Value[0] == "hanging"
        ? Task.Delay(Timeout.Infinite, order.Cancellation) : throw new InvalidOperationException(Error);

    /// <summary>Returns the status when the groups, in the order of their names, have these states.</summary>
    private static async Task<JsonElement> WaitForAsync(DashboardTestApp node, MessageId id, params string[] states)
    {
        JsonElement status = default;
        await Eventually.HoldsAsync(
            async () => (status = await node.GetAsync($"jobs/status?id={id}")).Rows("groups").ToList() is var groups
                && groups.Select(group => group.Text("state")).SequenceEqual(states)
                // A failure's record can follow the owner's answer.
                && groups.TrueForAll(group => group.Text("state") != "retrying" || group.Rows("failures").Any()),
            $"the job is {string.Join(" and ", states)}");
        return status;
    }
}
