using System.Net;
using System.Net.Http.Json;
using System.Net.ServerSentEvents;
using System.Text.Json;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FloodActors.Deployments;

/// <summary>Plays a browser that follows <c>/api/events</c>, and posts to <c>/api/messages</c>.</summary>
internal static class HttpGateway
{
    public static async Task OpenAsync(
        GatewayClient client,
        Func<IEndpointRouteBuilder, string, Action<FloodPageOptions>?, IEndpointConventionBuilder> map)
    {
        var server = client.CreateWebBuilder().Build();
        map(server, "/flood", null).AllowAnonymous();
        await server.StartAsync();
        var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new Uri($"{server.Urls.Single()}/flood/api/"),
        };

        // A browser outlives the node's process, and reconnects with the id of its last event.
        var idFile = Path.Combine(client.Identity.Folder, $"node{client.Identity.Node}.last-event-id");
        using var request = new HttpRequestMessage(HttpMethod.Get, "events");
        if (File.Exists(idFile)) request.Headers.Add("Last-Event-ID", await File.ReadAllTextAsync(idFile));
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        var events = SseParser.Create(
            await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(), (_, data) => JsonElement.Parse(data));
        var watching = client.WatchAsync(ReadAsync(events, client.Receiver));

        client.Send = one => PostAsync(http, one);
        client.BeforeHostStops = async () =>
        {
            await server.StopAsync();
            await watching;
            await File.WriteAllTextAsync(idFile, events.LastEventId);
            http.Dispose();
            await server.DisposeAsync();
        };
    }

    private static async Task ReadAsync(SseParser<JsonElement> events, Receiver receiver)
    {
        await foreach (var item in events.EnumerateAsync())
        {
            var one = item.Data.Deserialize<FeedEvent>(JsonSerializerOptions.Web)!;
            // A "lagged" event that names a peer is not about this reader.
            if (one is { Event: "missed" } or { Event: "lagged", Peer: null })
                Report.Notice(receiver.Name, item.Data.GetRawText());
            else if (one.Event == "message" && one.Topic == receiver.Subscriber.Topic)
                await receiver.OnJson(one.Payload.GetRawText(), one.Headers ?? []);
        }
    }

    private static async Task PostAsync(HttpClient http, Outgoing one)
    {
        var body = new { topic = one.Body.Topic, json = JsonElement.Parse(one.Json), headers = one.Headers };
        using var response = await http.PostAsJsonAsync("messages", body);
        if (response.StatusCode != HttpStatusCode.OK)
            throw new HttpRequestException($"{response.StatusCode}: {await response.Content.ReadAsStringAsync()}");
    }

    private sealed record FeedEvent(
        string Event, string? Peer, string? Topic, JsonElement Payload, Dictionary<string, string>? Headers);
}
