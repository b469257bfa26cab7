using System.Net;
using System.Net.Http.Json;
using System.Text.Json;

namespace FloodActors.Hosting.Tests;

/// <summary>Calls the HTTP API of a <see cref="DashboardTestApp"/>, and reads its responses.</summary>
internal static class ApiTestExtensions
{
    public static string? Text(this JsonElement json, string field) => json.GetProperty(field).GetString();

    public static long Number(this JsonElement json, string field) => json.GetProperty(field).GetInt64();

    public static IEnumerable<JsonElement> Rows(this JsonElement json, string field) =>
        json.GetProperty(field).EnumerateArray();

    public static Task<JsonElement> GetAsync(this DashboardTestApp node, string route) =>
        node.Http.GetFromJsonAsync<JsonElement>(route);

    public static async Task<JsonElement> PostAsync(
        this DashboardTestApp node, string route, object body, HttpStatusCode expected = HttpStatusCode.OK)
    {
        using var response = await node.Http.PostAsJsonAsync(route, body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == expected, $"{response.StatusCode}: {text}");
        return JsonElement.Parse(text);
    }

    /// <summary>Follows the cursors of a list to its end.</summary>
    public static async Task<List<JsonElement>> PagesAsync(this DashboardTestApp node, string route)
    {
        List<JsonElement> pages = [await node.GetAsync(route)];
        while (pages[^1].Text("next") is { } next)
        {
            pages.Add(await node.GetAsync($"{route}&cursor={next}"));
            Assert.NotEqual(next, pages[^1].Text("next"));
        }
        return pages;
    }

    /// <summary>Opens the dashboard's stream, and returns its first event with a name.</summary>
    public static async Task<JsonElement> PageEventAsync(this DashboardTestApp node, string name)
    {
        // A default client drains a closed response for seconds, so a polling test would exceed MaxFollowers.
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        http.DefaultRequestHeaders.Add("Operator", "yes");
        using var events = new StreamReader(await http.GetStreamAsync($"{node.Http.BaseAddress}page"));
        while (await events.ReadLineAsync() is { } line)
            if (line == $"event: {name}") return JsonElement.Parse((await events.ReadLineAsync())!["data: ".Length..]);
        throw new EndOfStreamException($"The stream has no event '{name}'.");
    }
}
