using System.Net.Http.Json;
using System.Text.Json;
using FloodActors.AspNetCore;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Tests that the admin socket and the HTTP API answer from one table.</summary>
[Collection(ExclusiveCollection.Name)]
public sealed class OperatorQueryTests : LocalApplicationTestBase
{
    private const string DeadLetters = "dead-letters?group=billing&topic=orders";

    [Fact]
    public async Task Socket_lists_dead_letters_like_the_HTTP_API_which_omits_the_node_s_paths()
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddSingleton(Shop.Flood);
        await using var app = builder.Build();
        app.MapFlood("/flood").AllowAnonymous();
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"{app.Urls.Single()}/flood/api/") };
        var orders = Shop.Flood.Topic<int>("orders");
        await using var billing = await orders.ConsumeAsync("billing", _ => throw new DeadLetterException("Blocked."));
        await orders.PublishAsync(17);
        await Eventually.HoldsAsync(
            async () => (await AskAsync(DeadLetters)).GetProperty("total").GetInt32() == 1, "the order has failed");

        Assert.Equal(await http.GetStringAsync(DeadLetters), (await AskAsync(DeadLetters)).GetRawText());
        Assert.Equal(Shop.File, (await AskAsync("node")).GetProperty("store").GetString());
        Assert.Equal(
            ["name", "address"],
            (await http.GetFromJsonAsync<JsonElement>("node")).EnumerateObject().Select(field => field.Name));

        // The previous release's clients send this form.
        using var discarded = await http.PostAsJsonAsync(
            "dead-letters/discard", new { group = "billing", topic = "orders", find = "17", strict = true });
        Assert.Equal("""{"count":1}""", await discarded.Content.ReadAsStringAsync());
    }

    private static async Task<JsonElement> AskAsync(string query) =>
        JsonElement.Parse((await LocalNodeFinder.QueryAsync(Assert.Single(AdminSocketPaths.All), query)).Span);
}
