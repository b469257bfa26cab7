using System.Buffers;
using System.Text;
using System.Text.Json;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace FloodActors.AspNetCore;

/// <summary>
/// Serves <c>/api/page</c>, the stream of server-sent events that updates the dashboard. The stream starts with a
/// <c>history</c> event. A <c>status</c> event follows every second, with batches of new <c>messages</c> and
/// <c>values</c> in between.
/// <para>
/// Events are never queued: each is built when the client is ready for it. A status is therefore current even for a
/// slow client, and waits for at most one batch.
/// </para>
/// </summary>
internal sealed class DashboardUpdateStream(
    LocalNodeDescription node, ThroughputHistorySampler history, string? searchRefusal)
{
    /// <summary>The maximum number of bytes of a payload that the dashboard shows.</summary>
    public const int MaxPayloadBytes = ListQuery.MaxPayloadBytes;

    private const int BatchesPerStatus = 4;

    /// <summary>
    /// The maximum number of durable subscriptions that the dashboard shows. Subscriptions with dead letters or the
    /// oldest backlog come first.
    /// </summary>
    private const int MaxSubscribers = 50;

    private static readonly TimeSpan BatchInterval = TimeSpan.FromSeconds(1.0 / BatchesPerStatus);

    private readonly Lock _gate = new();
    private DashboardEventBuffer? _feed;
    private CancellationTokenSource? _feeding;
    private int _clientCount;

    /// <summary>Serves one client until it disconnects.</summary>
    public async Task Serve(HttpContext context)
    {
        var feed = Join();
        try
        {
            await HttpResponses.StartEvents(context);
            using var json = new Utf8JsonWriter(context.Response.BodyWriter, NodeStateJsonWriter.Options);
            using var timer = new PeriodicTimer(BatchInterval);
            Start(context, json, "history");
            history.Write(json);
            End(context, json);
            long position = 0, valuesPosition = 0;
            for (var batch = 0; batch == 0 || await timer.WaitForNextTickAsync(context.RequestAborted); batch++)
            {
                if (batch % BatchesPerStatus == 0) await WriteStatus(context, json, feed);
                WriteMessages(context, json, feed, ref position);
                WriteValues(context, json, feed, ref valuesPosition);
                await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
            }
        }
        finally
        {
            Leave();
        }
    }

    private static void WriteMessages(
        HttpContext context, Utf8JsonWriter json, DashboardEventBuffer feed, ref long position)
    {
        var isFirst = position == 0;
        var events = feed.ReadEvents(ref position, out var passedOver);
        if (events.Length == 0) return;
        Start(context, json, "messages");
        // Events from before the client connected do not count as skipped.
        json.WriteNumber("passedOver", isFirst ? 0 : passedOver);
        json.WriteStartArray("events");
        foreach (var floodEvent in events.Where(NodeStateJsonWriter.IsReported))
        {
            if (NodeStateJsonWriter.MessageOf(floodEvent) is { } message)
                NodeStateJsonWriter.Write(json, MessageJson.Of(message, MaxPayloadBytes));
            else NodeStateJsonWriter.Event(json, floodEvent, MaxPayloadBytes);
        }
        json.WriteEndArray();
        End(context, json);
    }

    private static void WriteValues(
        HttpContext context, Utf8JsonWriter json, DashboardEventBuffer feed, ref long position)
    {
        var isFirst = position == 0;
        var values = feed.ReadValues(ref position);
        if (values.Length == 0) return;
        Start(context, json, "values");
        json.WriteBoolean("first", isFirst);
        json.WriteNumber("most", RecentKeyValueCache.MaxKeys);
        json.WriteStartArray("values");
        foreach (var value in values) NodeStateJsonWriter.DataMessage(json, value, MaxPayloadBytes);
        json.WriteEndArray();
        End(context, json);
    }

    private async Task WriteStatus(HttpContext context, Utf8JsonWriter json, DashboardEventBuffer feed)
    {
        FloodStats? stats = null;
        long published = 0, received = 0, handled = 0, failed = 0;
        IReadOnlyList<PeerInfo> peers = [];
        IReadOnlyList<NamedSubscriber> subscribers = [];
        IReadOnlyList<UndecodableJson> undecodable = [];
        string? scheduleProblem = null;
        try
        {
            (handled, failed) = await JobCounter.SampleAsync(node.Flood)
                .WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
            (stats, published, received) =
                await node.Flood.ReadThroughputAsync().WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
            peers = await node.Flood.PeersAsync().WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
            subscribers =
                await node.Flood.Store.ListSubscriptionsAsync()
                    .WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
            undecodable = await MapView.ReadUndecodableAsync(node.Flood)
                .WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
            scheduleProblem = await ScheduledView.FindProblemAsync(node.Flood)
                .WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
        }
        catch (TimeoutException)
        {
            // The status is sent with "answers": false, and the dashboard shows the node as unresponsive.
        }
        Start(context, json, "status");
        json.WriteString("name", node.Name);
        json.WriteString("address", node.Address);
        json.WriteBoolean("answers", stats is not null);
        json.WriteString("join", node.JoinCommand);
        json.WriteNumber("milliseconds", ThroughputHistorySampler.NowMs);
        if (stats is not null)
        {
            json.WriteStartObject("stats");
            json.WriteNumber("published", published);
            json.WriteNumber("received", received);
            NodeStateJsonWriter.Stats(json, stats);
            json.WriteNumber("handled", handled);
            json.WriteNumber("failed", failed);
            json.WriteEndObject();
            AdminJson.WritePeers(json, peers);
            AdminJson.WriteSubscribers(json, subscribers.OrderByDescending(subscriber => subscriber.SetAside > 0)
                .ThenBy(subscriber => subscriber.Oldest ?? DateTimeOffset.MaxValue).Take(MaxSubscribers));
        }
        json.WriteStartArray("origins");
        var origins = feed.Origins(out var others);
        foreach (var (origin, messages) in origins)
        {
            json.WriteStartObject();
            json.WriteString("origin", origin);
            json.WriteNumber("messages", messages);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteNumber("others", others);
        AdminJson.WriteUndecodable(json, undecodable);
        json.WriteString("scheduleProblem", scheduleProblem);
        json.WriteStartArray("leases");
        foreach (var lease in OutboxLeaseView.Describe(node.Flood)) json.WriteStringValue(lease);
        json.WriteEndArray();
        json.WriteString("searchRefusal", searchRefusal);
        End(context, json);
    }

    private static void Start(HttpContext context, Utf8JsonWriter json, string name)
    {
        context.Response.BodyWriter.Write(Encoding.ASCII.GetBytes($"event: {name}\ndata: "));
        json.Reset(context.Response.BodyWriter);
        json.WriteStartObject();
    }

    private static void End(HttpContext context, Utf8JsonWriter json)
    {
        json.WriteEndObject();
        json.Flush();
        context.Response.BodyWriter.Write("\n\n"u8);
    }

    private DashboardEventBuffer Join()
    {
        lock (_gate)
        {
            if (_clientCount++ > 0) return _feed!;
            _feed = new DashboardEventBuffer(TimeProvider.System);
            _feeding = new CancellationTokenSource();
            _ = Feed(_feed, _feeding.Token);
            return _feed;
        }
    }

    private void Leave()
    {
        lock (_gate)
        {
            if (--_clientCount > 0) return;
            _feeding!.Cancel();
            _feeding.Dispose();
            (_feed, _feeding) = (null, null);
        }
    }

    private async Task Feed(DashboardEventBuffer feed, CancellationToken cancellation)
    {
        try
        {
            await foreach (var floodEvent in node.Flood.ObserveEventsAsync(cancellation))
                feed.Add(floodEvent);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The last dashboard client disconnected, or the node stopped. Clients learn of a stopped node from the
            // status event.
        }
    }
}
