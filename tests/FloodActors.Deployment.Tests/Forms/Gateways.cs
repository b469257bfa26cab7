using System.Text;
using System.Text.Json;
using FloodActors.AspNetCore;
using FloodActors.FusionCache;
using FloodActors.PubSub;
using FloodActors.Streams;
using Microsoft.Extensions.DependencyInjection;
using static FloodActors.Deployments.Traits;

namespace FloodActors.Deployments;

/// <summary>Every <see cref="Gateway"/>. <see cref="FormCoverageTests"/> compares them with the public API.</summary>
internal static class Gateways
{
    private const string AnyPort = "127.0.0.1:0";

    /// <summary>With this offset, the sample draws every gateway without needing further deployments.</summary>
    private const int SeedOffset = 240_000;

    public static readonly Gateway[] Streams =
    [
        Stream("CreateStream", client => StreamGateway.OpenAsync(
            client, client.Flood.CreateStream, json => FloodPayload.Json(json), client.Receiver.OnAny), None),
        Stream("CreateTextStream", client => StreamGateway.OpenAsync(
            client, client.Flood.CreateTextStream, json => json, client.Receiver.OnJson)),
        Stream("CreateJsonStream", client => StreamGateway.OpenAsync(
            client, client.Flood.CreateJsonStream, json => JsonElement.Parse(json),
            value => client.Receiver.OnJson(value.GetRawText()))),
        Stream("CreateBytesStream", client => StreamGateway.OpenAsync(
            client, client.Flood.CreateBytesStream, json => Encoding.UTF8.GetBytes(json).AsMemory(),
            bytes => client.Receiver.OnJson(Encoding.UTF8.GetString(bytes.Span)))),
        Stream("ListenJsonAsync", client => JsonPeerGateway.DialAsync(client, AnyPort, client.Flood.ListenJsonAsync)),
        Stream("StartJsonAsync", client => JsonPeerGateway.DialAsync(client, AnyPort, client.Flood.StartJsonAsync)),
        Stream("ConnectJson", client => JsonPeerGateway.AcceptAsync(client, client.Flood.ConnectJson)),
    ];

    public static readonly Gateway Http = new(
        "HTTP", client => HttpGateway.OpenAsync(client, FloodEndpoints.MapFlood), MayBeTold | HidesLate)
    {
        HasHeaders = true,
    };

    /// <summary>The adapters that run in every deployment.</summary>
    public static readonly Gateway[] Adapters =
    [
        Adapter("SignalR", client => SignalRGateway.OpenAsync(client, FloodSignalRBuilderExtensions.AddFloodBackplane))
            with { LossWarning = "This server's clients may have missed messages" },
        Cache("WithFloodInvalidation", client =>
            CacheGateway.OpenAsync(client, FloodBackplaneExtensions.WithFloodInvalidation)),
        Cache("WithFloodBackplane", client =>
            CacheGateway.OpenAsync(client, FloodBackplaneExtensions.WithFloodBackplane)),
    ];

    /// <summary>The adapters that need a cluster.</summary>
    public static readonly Gateway[] Mediators =
    [
        Adapter("Publish", client => MediatorGateway.SubscribeAsync(client, FloodPubSub.Get(client.System).Mediator)),
        Adapter("SendToAll", client => MediatorGateway.PutAsync(client, FloodPubSub.Get(client.System).Mediator)),
    ];

    public static IEnumerable<Gateway> All => [.. Streams, Http, .. Adapters, .. Mediators];

    /// <summary>Draws the gateways of a deployment.</summary>
    public static List<Flow> Draw(int seed, Deployment deployment)
    {
        var random = RandomExtensions.FromSeed(seed + SeedOffset);
        // A node with sequence ids refuses streams.
        List<Gateway> drawn = deployment.Ids == IdMode.Content ? [.. Streams.OrderBy(_ => random.Next()).Take(2)] : [];
        if (random.Pick(false, true)) drawn.Add(Http);
        drawn.Add(random.Pick(Adapters));
        if (deployment.Host == HostKind.Cluster) drawn.Add(random.Pick(Mediators));
        return [.. drawn.Select((gateway, index) => new Flow(
            $"gateway{index}", SendingForm.Through(gateway), gateway,
            random.Pick(StartTime.InService, StartTime.AfterSync), Neighbour.None))];
    }

    private static Gateway Stream(string name, Func<GatewayClient, Task> open, Traits traits = HidesLate) =>
        new(name, open, traits | MayBeTold | WarningOnly) { LossWarning = "The stream '" };

    private static Gateway Adapter(string name, Func<GatewayClient, Task> open) => new(name, open, Live | HidesLate);

    private static Gateway Cache(string name, Func<GatewayClient, Task> open) =>
        Adapter(name, open) with { LossWarning = "so its memory level was cleared" };
}
