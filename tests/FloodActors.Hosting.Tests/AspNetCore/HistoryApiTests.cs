using System.Diagnostics;
using System.Net;

namespace FloodActors.Hosting.Tests;

[Trait("Tier", "Integration")]
public sealed class HistoryApiTests
{
    [Theory]
    [InlineData(true, "store")]
    [InlineData(false, "memory")]
    public async Task Pages_list_each_message_of_a_topic_once_and_newest_first(bool hasStore, string source)
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: hasStore);
        for (var i = 0; i < 4000; i++) await node.Flood.Topic<int>(i < 450 ? "orders" : "other").PublishAsync(i);
        await node.Flood.Topic<int>("orders").AppendAsync(-1, "a map value");

        var pages = await node.PagesAsync("history?topic=orders&limit=200");

        Assert.Equal([200, 200, 50], pages.Select(page => page.Rows("messages").Count()));
        Assert.Equal(
            Enumerable.Range(0, 450).Reverse(),
            pages.SelectMany(page => page.Rows("messages")).Select(message => (int)message.Number("payload")));
        Assert.Equal(source, pages[0].Text("source"));
        Assert.Equal(pages[0].Rows("messages").Last().Text("time"), pages[0].Text("scannedTo"));
    }

    [Fact]
    public async Task Search_of_a_large_store_stops_early_but_a_position_finds_an_old_message_at_once()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var (orders, padding) = (node.Flood.Topic<string>("orders"), new string('x', 50_000));
        var id = await orders.PublishAsync(padding + "needle");
        for (var i = 0; i < 800; i++) await orders.PublishAsync(padding);
        await orders.PublishAsync("last", new() { Durability = DurabilityLevel.OnDisk });

        var pages = await node.PagesAsync("history?find=NEEDLE");

        Assert.Empty(pages[0].Rows("messages"));
        Assert.InRange(pages[0].Number("scanned"), 1, 799);
        var found = Assert.Single(pages.SelectMany(page => page.Rows("messages")));
        Assert.Equal((id.ToString(), 4000), (found.Text("id"), found.Text("payload")!.Length));
        var whole = await node.ListAsync($"history?id={id}&position={found.Number("position")}", "messages");
        Assert.Equal(padding + "needle", Assert.Single(whole).Text("payload"));
    }

    [Fact]
    public async Task Message_is_found_by_escaped_text_a_header_its_trace_or_its_id_despite_a_wrong_position()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var trace = ActivityTraceId.CreateRandom();
        using var listener = new ActivityListener
        {
            ShouldListenTo = _ => true,
            Sample = (ref options) => options.Parent.TraceId == trace
                ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        var orders = node.Flood.Topic<string[]>("orders");
        await orders.PublishAsync(["Meier"]);
        MessageId id;
        using (var request = new Activity("request"))
        {
            request.SetParentId(trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded).Start();
            id = await orders.PublishAsync(
                ["\"Müller\""], new() { Headers = new Dictionary<string, string> { ["tenant"] = "acme" } });
        }
        await node.Flood.Topic<string>("$flood.test").AppendAsync("acme");

        string[] queries =
            ["find=müller%22", "find=ACME", $"find={trace}", $"id={id}&position=0", $"id={id}&position=9999"];
        foreach (var query in queries)
        {
            var found = Assert.Single(await node.ListAsync($"history?{query}", "messages"));
            Assert.Equal(($"{id}", $"{trace}"), (found.Text("id"), found.Text("traceId")));
        }
    }

    [Fact]
    public async Task Invalid_list_parameter_is_named_in_the_error()
    {
        await using var node = await DashboardTestApp.StartAsync(hasStore: false);
        string[] routes =
        [
            "history?limit=0", "maps?limit=201", "history?cursor=-1", "scheduled?cursor=!", "history?id=7",
            "maps/values?topic=",
        ];
        foreach (var route in routes)
        {
            using var response = await node.Http.GetAsync(route);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains(route.Split('?', '=')[1], await response.Content.ReadAsStringAsync());
        }
    }
}
