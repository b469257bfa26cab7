using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting.Tests;

[Trait("Tier", "Integration")]
public sealed class MapApiTests : IAsyncLifetime
{
    private DashboardTestApp _node = null!;

    public async Task InitializeAsync() => _node = await DashboardTestApp.StartAsync(hasStore: false);

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Large_map_hides_no_other_and_its_cursor_survives_a_removal()
    {
        await using var empty = await _node.Flood.MapAsync<bool>("flags");
        var prices = _node.Flood.Topic<int>("prices");
        await Task.WhenAll(Enumerable.Range(0, 600).Reverse().Select(i => prices.AppendAsync(i, $"k{i:000}")));
        await _node.Flood.Topic<int>("$flood.test").AppendAsync(1, "hidden");

        var first = await _node.GetAsync("maps/values?topic=prices");
        await prices.RemoveAsync("k049");

        var second = await _node.ListAsync($"maps/values?topic=prices&cursor={first.Text("next")}", "values");
        Assert.Equal(Enumerable.Range(50, 50), second.Select(value => (int)value.Number("payload")));
        Assert.Equal(10, (await _node.GetAsync("maps/values?topic=prices&find=K59")).Number("matches"));
        Assert.Equal(
            [("flags", 0), ("prices", 599)],
            (await _node.PagesAsync("maps?limit=1")).Select(page => page.Rows("maps").Single())
                .Select(map => (map.Text("name"), map.Number("keys"))));
    }

    [Theory]
    [InlineData("json")]
    [InlineData("removed")]
    public async Task Undecodable_value_needs_attention_until_it_is_corrected(string correction)
    {
        await using var flags = await _node.Flood.MapAsync<bool>("flags");
        await flags.SetAsync("beta", false);
        await flags.SetAsync("fine", false);
        var health = _node.App.Services.GetRequiredService<HealthCheckService>();

        await _node.PostAsync("messages", new { topic = "flags", key = "beta", text = "True" });

        await Eventually.HoldsAsync(
            async () => (await _node.ListAsync("maps", "maps"))[0].Number("undecodable") == 1, "the value is counted");
        var marked = Assert.Single(await _node.ListAsync("maps/values?topic=flags&undecodable=true", "values"));
        Assert.Contains("Boolean", marked.Text("error"));
        Assert.Equal("flags", Assert.Single((await _node.PageEventAsync("status")).Rows("undecodable")).Text("map"));
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Entries["flood-live"].Status);

        await _node.PostAsync(
            "maps/edit", JsonElement.Parse($$"""{"topic":"flags","key":"beta","{{correction}}":true}"""));

        await Eventually.Holds(() => correction == "json" ? flags["beta"] : flags.Count == 1, "the map changes");
        Assert.Empty((await _node.PageEventAsync("status")).Rows("undecodable"));
    }

    [Fact]
    public async Task Edit_that_the_map_cannot_decode_is_refused_and_not_written()
    {
        await using var flags = await _node.Flood.MapAsync<bool>("flags");
        await flags.SetAsync("k", true);
        await _node.Flood.Topic<byte[]>("images").AppendAsync([1], "k");

        Assert.Contains("Boolean", (await Edit("flags", "\"True\"", HttpStatusCode.BadRequest)).Text("reason"));
        Assert.Contains("'bytes'", (await Edit("images", "1", HttpStatusCode.BadRequest)).Text("reason"));
        Assert.Contains("reserved", (await Edit("$flood.shared", "1", HttpStatusCode.BadRequest)).Text("reason"));

        Assert.True((await flags.Topic.ReadMapAsync())["k"]);
    }

    [Fact]
    public async Task Edit_keeps_a_text_as_text_with_its_time_to_live()
    {
        var banners = _node.Flood.Topic<string>("banners");
        await banners.SetKeyAsync("k", "old", TimeSpan.FromDays(1));

        await Edit("banners", "\"new\"");

        var edited = (await banners.KeyedMessageAsync("k"))!;
        Assert.Equal(("text", "new", TimeSpan.FromDays(1)), (edited.Codec, edited.AsText(), edited.Lifetime));
    }

    [Fact]
    public async Task Edit_keeps_the_recorded_type_unless_the_json_names_another()
    {
        await using var payments = await _node.Flood.MapAsync<Payment>("payments");
        await _node.Flood.Topic<Card>("payments").AppendAsync(new Card(1), "k");

        await Edit("payments", """{"Amount":2}""");
        await Eventually.Holds(() => payments.GetValueOrDefault("k") == new Card(2), "the card changes");

        await Edit("payments", """{"$type":"cash","Amount":3}""");
        await Eventually.Holds(() => payments["k"] == new Cash(3), "the type changes");
    }

    private Task<JsonElement> Edit(string topic, string json, HttpStatusCode expected = HttpStatusCode.OK) =>
        _node.PostAsync("maps/edit", new { topic, key = "k", json = JsonElement.Parse(json) }, expected);

    [JsonDerivedType(typeof(Card), "card"), JsonDerivedType(typeof(Cash), "cash")]
    private abstract record Payment;

    private sealed record Card(int Amount) : Payment;

    private sealed record Cash(int Amount) : Payment;
}
