using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using FloodActors.Hosting.Admin;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests finding and changing dead letters, also through a node that has no member of their group.</summary>
public sealed class DeadLetterSearchTests : IAsyncLifetime
{
    private const string Elsewhere = "group elsewhere";

    private readonly ConcurrentQueue<int> _handled = new();
    private DashboardTestApp _worker = null!;
    private DashboardTestApp _asked = null!;
    private IAsyncDisposable? _consumer;
    private string _kind = "group";
    private volatile string? _problem = "is invalid";

    public static TheoryData<string> Kinds => ["subscription", "group", Elsewhere];

    private FloodTopic<Job> Jobs => _worker.Flood.Topic<Job>("jobs");

    public async Task InitializeAsync() => _asked = _worker = await DashboardTestApp.StartAsync("worker");

    public async Task DisposeAsync()
    {
        if (_consumer is not null) await _consumer.DisposeAsync();
        if (_asked != _worker) await _asked.DisposeAsync();
        await _worker.DisposeAsync();
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task One_job_is_found_in_a_long_queue_and_whole_causes_are_retried_and_discarded(string kind)
    {
        const int count = 500;
        await StartAsync(kind);
        await Jobs.PublishAsync(new Job(0, new string('x', 9_000) + "Müller"));
        await Task.WhenAll(Enumerable.Range(1, count - 1).Select(async id => await Jobs.PublishAsync(new Job(id))));
        await WhenTotalIs(count);

        var found = Assert.Single(RowsOf(await Get("find=MÜLLER")));
        Assert.DoesNotContain("ller", $"{found.GetProperty("message")}");
        Assert.Contains("Müller", $"{Assert.Single(RowsOf(await Get($"id={found.GetProperty("id")}")))}");
        Assert.Equal([123], IdsOf(await Get("find=order 123 is")));
        Assert.NotEmpty(RowsOf(await Get($"find={nameof(DeadLetterException)}")));
        Assert.Empty(RowsOf(await Get($"find={nameof(Handle)}")));
        var causes = (await Get("limit=0")).GetProperty("causes").EnumerateArray().ToList();
        Assert.Equal(
            [$"{count * 4 / 5} Order * is invalid.", $"{count / 5} Customer * is blocked."],
            causes.Select(cause => $"{cause.GetProperty("count")} {cause.GetProperty("label")}"));
        var (invalid, blocked) = (causes[0].GetProperty("cause"), causes[1].GetProperty("cause"));
        Assert.Equal(count / 5, (await Get($"cause={blocked}")).GetProperty("matches").GetInt32());
        Assert.Empty(RowsOf(await Get($"cause={invalid}&find=Müller")));

        _problem = null;
        Assert.Equal(1, await Change("discard", "find", "Müller"));
        Assert.Equal(count * 4 / 5, await Change("retry", "cause", invalid));
        await WhenTotalIs((count / 5) - 1);
        Assert.Equal((count / 5) - 1, await Change("discard", "cause", blocked));
        await WhenTotalIs(0);
        Assert.Equal(Enumerable.Range(0, count).Where(id => id % 5 != 0), _handled.Order());
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task Search_lists_and_changes_only_matches_in_the_payload_or_the_error(string kind)
    {
        await StartAsync(kind);
        var headers = new Dictionary<string, string> { ["tenant"] = "acme-53" };
        // JSON escapes this character as \u5361.
        var other = await Jobs.PublishAsync(new Job(1, "卡"), new() { Headers = headers });
        await Jobs.PublishAsync(new Job(2, "room 53"));
        await Jobs.PublishAsync(new Job(53));
        await WhenTotalIs(3);
        var origin = RowsOf(await Get(""))[0].GetProperty("message").Text("origin")!;

        foreach (var text in (string[])[origin, "jobs", "tenant", "acme", "u5361", $"{other}"[..31]])
        {
            Assert.Equal((text, 0), (text, RowsOf(await Get($"find={Uri.EscapeDataString(text)}")).Count));
            Assert.Equal((0, 0), (await Change("retry", "find", text), await Change("discard", "find", text)));
        }
        foreach (var text in (string[])["卡", "1,\"note\":\"卡", "\\u5361", "order 1 is", $"{other}"])
            Assert.Equal([1], IdsOf(await Get($"find={Uri.EscapeDataString(text)}")));
        Assert.Equal([2, 53], IdsOf(await Get("find=53")).Order());
        Assert.Equal(2, await Change("discard", "find", "53"));
        await WhenTotalIs(1);
        Assert.Equal([1], IdsOf(await Get("")));
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task Cursor_continues_after_its_page_is_discarded_and_another_job_fails(string kind)
    {
        await StartAsync(kind, jobs: 4);
        Assert.Equal([1, 2, 3, 4], IdsOf(await Get("")));
        var first = await Get("order=newest&limit=2");
        Assert.Equal([4, 3], IdsOf(first));
        await Jobs.PublishAsync(new Job(5));
        await WhenTotalIs(5);
        Assert.Equal(0, await Change("discard", "ids", Array.Empty<string>()));
        Assert.Equal(2, await Change("discard", "ids", RowsOf(first).Select(row => row.GetProperty("id"))));

        var second = await Get($"order=newest&limit=2&cursor={first.GetProperty("next")}");
        Assert.Equal([2, 1], IdsOf(second));
        Assert.Null(second.GetProperty("next").GetString());
        Assert.Equal([1, 2, 5], IdsOf(await Get("")));
    }

    [Theory, InlineData("group"), InlineData(Elsewhere)]
    public async Task Burst_with_one_ordering_key_is_listed_in_order_and_paged_across_nodes(string kind)
    {
        var ids = Enumerable.Range(0, 300).ToList();
        await StartAsync(kind, options: new() { OrderingKey = _ => "customer" });
        var published = await Task.WhenAll(ids.Select(async id => await Jobs.PublishAsync(new Job(id))));
        await WhenTotalIs(ids.Count);

        var listed = await _asked.Flood.GroupDeadLetters("jobs", "billing").ListAsync();
        Assert.Equal(published, listed.Select(dead => dead.Message.Id));
        Assert.All(listed, dead => Assert.Contains(nameof(Handle), dead.ExceptionDetails));
        var first = await Get("");
        var second = await Get($"cursor={first.GetProperty("next")}", _worker);
        var third = await Get($"cursor={second.GetProperty("next")}");
        Assert.Equal(ids, new[] { first, second, third }.SelectMany(IdsOf));
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task Retry_that_fails_again_shows_the_last_failure_and_keeps_its_place(string kind)
    {
        await StartAsync(kind, jobs: 2);
        foreach (var (attempts, problem) in new[] { (2, "is invalid"), (3, "is late") })
        {
            var before = RowsOf(await Get(""))[0];
            _problem = problem;
            await Change("retry", "id", before.GetProperty("id"));
            await Eventually.HoldsAsync(
                async () => RowsOf(await Get(""))[0].GetProperty("attempts").GetInt32() == attempts, "the retry fails");

            var after = RowsOf(await Get(""));
            Assert.Equal($"Order 1 {problem}.", after[0].GetProperty("reason").GetString());
            Assert.True(LastFailureOf(after[0]) > LastFailureOf(before));
            Assert.False(after[0].GetProperty("retrying").GetBoolean());
            Assert.Equal(1, after[1].GetProperty("attempts").GetInt32());
        }

        static DateTime LastFailureOf(JsonElement row) => row.GetProperty("lastFailure").GetDateTime();
    }

    [Theory, InlineData("group"), InlineData(Elsewhere)]
    public async Task Retry_in_a_paused_group_is_accepted_and_runs_after_the_resume(string kind)
    {
        await StartAsync(kind, jobs: 1);
        await _worker.Flood.PauseGroupAsync("billing");
        _problem = null;
        Assert.Equal(1, await Change("retry", "all", true));
        await Eventually.HoldsAsync(
            async () => RowsOf(await Get("", _worker))[0].GetProperty("retrying").GetBoolean(), "the retry waits");
        Assert.Empty(_handled);

        await _worker.Flood.ResumeGroupAsync("billing");
        await WhenTotalIs(0);
        Assert.Equal([1], _handled);
    }

    [Theory, InlineData("subscription"), InlineData(Elsewhere)]
    public async Task Dead_letter_has_the_trace_id_of_its_publisher(string kind)
    {
        await StartAsync(kind);
        using var activity = new Activity("checkout") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
        await Jobs.PublishAsync(new Job(1));
        await WhenTotalIs(1);

        Assert.Equal($"{activity.TraceId}", RowsOf(await Get(""))[0].GetProperty("traceId").GetString());
    }

    [Fact]
    public async Task Search_that_exceeds_its_budget_says_so_and_continues_on_the_next_page()
    {
        await StartAsync("subscription", jobs: 2);
        var queue = (DeadLetterQueue)_worker.Flood.Store.DeadLetters("billing", "jobs");
        var search = new DeadLetterSearch { Find = "Order 1", IsNewestFirst = true, MaxSearchedBytes = 1 };

        var first = await search.ListAsync(queue);
        var second = await (search with { Cursor = first.Next }).ListAsync(queue);

        Assert.Equal((0, 1), (first.Causes.Count, first.Unsearched));
        var written = AdminJson.BytesOf(second.ToJson(int.MaxValue));
        Assert.Equal([1], IdsOf(JsonElement.Parse(written.Span)));
        Assert.Null(second.Next);
        Assert.Equal((0, 1), await search.ChangeAsync(queue, discards: true));
    }

    [Fact]
    public async Task Invalid_selection_is_refused_and_changes_nothing()
    {
        await StartAsync("group", jobs: 1);
        foreach (var query in new[] { "order=best", "limit=-1", "cursor=7", "cause=timeout" })
        {
            using var response = await _asked.Http.GetAsync($"dead-letters?group=billing&topic=jobs&{query}");
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains(query.Split('=')[0], await response.Content.ReadAsStringAsync());
        }
        string[] selections =
        [
            "'find': ''", "'cause': ''", "'ids': [null]", "'ids': 7", "'all': true, 'find': 'Order'",
            "'ids': [], 'find': 'Order'", $"'ids': [], 'id': '{default(MessageId)}'",
        ];
        foreach (var selection in selections)
        {
            var body = JsonElement.Parse($"{{'group': 'billing', 'topic': 'jobs', {selection}}}".Replace('\'', '"'));
            using var response = await _asked.Http.PostAsJsonAsync("dead-letters/discard", body);
            Assert.Equal((selection, HttpStatusCode.BadRequest), (selection, response.StatusCode));
        }
        Assert.Equal([1], IdsOf(await Get("")));
    }

    private static List<JsonElement> RowsOf(JsonElement page) => [.. page.GetProperty("deadLetters").EnumerateArray()];

    private static IEnumerable<int> IdsOf(JsonElement page) => RowsOf(page).Select(
        row => row.GetProperty("message").GetProperty("payload").Deserialize<Job>(JsonSerializerOptions.Web)!.Id);

    private async Task StartAsync(string kind, int jobs = 0, ConsumerOptions<Job>? options = null)
    {
        if (kind == Elsewhere)
        {
            _asked = await DashboardTestApp.StartAsync("other");
            await _asked.Flood.ConnectAsync(_worker.Flood.Actor);
        }
        _kind = kind == Elsewhere ? "group" : kind;
        _consumer = _kind == "group"
            ? await Jobs.ConsumeAsync("billing", Handle, options)
            : await Jobs.SubscribeAsync(Handle, new SubscriptionOptions { DurableName = "billing" });
        for (var id = 1; id <= jobs; id++)
        {
            await Jobs.PublishAsync(new Job(id));
            await WhenTotalIs(id);
        }
    }

    private Task Handle(MessageContext<Job> job)
    {
        var id = job.Value.Id;
        if (_problem is { } problem)
            throw new DeadLetterException(id % 5 == 0 ? $"Customer C-{id} is blocked." : $"Order {id} {problem}.");
        _handled.Enqueue(id);
        return Task.CompletedTask;
    }

    private Task WhenTotalIs(int total) => Eventually.HoldsAsync(
        async () => (await Get("limit=0")).GetProperty("total").GetInt32() == total, $"{total} dead letters exist");

    private Task<JsonElement> Get(string query, DashboardTestApp? node = null) =>
        (node ?? _asked).Http.GetFromJsonAsync<JsonElement>($"dead-letters?{_kind}=billing&topic=jobs&{query}");

    private async Task<int> Change(string action, string field, object value)
    {
        using var response = await _asked.Http.PostAsJsonAsync(
            $"dead-letters/{action}",
            new Dictionary<string, object> { [_kind] = "billing", ["topic"] = "jobs", [field] = value });
        response.EnsureSuccessStatusCode();
        return (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("count").GetInt32();
    }

    private sealed record Job(int Id, string Note = "");
}
