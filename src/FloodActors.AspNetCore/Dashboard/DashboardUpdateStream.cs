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
    private const int MaxPayloadBytes = ListQuery.MaxPayloadBytes;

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
            using var timer = new PeriodicTimer(BatchInterval);
            HttpResponses.Event(context, "event: history", history.Read());
            long position = 0, valuesPosition = 0;
            for (var batch = 0; batch == 0 || await timer.WaitForNextTickAsync(context.RequestAborted); batch++)
            {
                if (batch % BatchesPerStatus == 0) await WriteStatus(context, feed);
                WriteMessages(context, feed, ref position);
                WriteValues(context, feed, ref valuesPosition);
                await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
            }
        }
        finally
        {
            Leave();
        }
    }

    private static void WriteMessages(HttpContext context, DashboardEventBuffer feed, ref long position)
    {
        var isFirst = position == 0;
        var events = feed.ReadEvents(ref position, out var passedOver);
        if (events.Length == 0) return;
        var records = events.Where(EventView.IsReported).Select(one => EventView.MessageOf(one) is { } message
            ? MessageJson.Of(message, MaxPayloadBytes) : EventView.RecordOf(one, MaxPayloadBytes));
        // Events from before the client connected do not count as skipped.
        HttpResponses.Event(context, "event: messages", new PageMessagesJson(isFirst ? 0 : passedOver, records));
    }

    private static void WriteValues(HttpContext context, DashboardEventBuffer feed, ref long position)
    {
        var isFirst = position == 0;
        var values = feed.ReadValues(ref position);
        if (values.Length == 0) return;
        var records = values.Select(value => MessageJson.EventOf(value, MaxPayloadBytes));
        HttpResponses.Event(
            context, "event: values", new PageValuesJson(isFirst, RecentKeyValueCache.MaxKeys, records));
    }

    private async Task WriteStatus(HttpContext context, DashboardEventBuffer feed)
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
        var figures = stats is null ? null : StatsJson.Of(stats);
        if (figures is not null)
        {
            figures.Insert(0, "published", published);
            figures.Insert(1, "received", received);
            (figures["handled"], figures["failed"]) = (handled, failed);
        }
        var shown = subscribers.OrderByDescending(subscriber => subscriber.SetAside > 0)
            .ThenBy(subscriber => subscriber.Oldest ?? DateTimeOffset.MaxValue).Take(MaxSubscribers);
        var origins = feed.Origins(out var others).Select(origin => new OriginJson(origin.Key, origin.Value));
        HttpResponses.Event(context, "event: status", new PageStatusJson(
            node.Name, node.Address, Answers: stats is not null, node.JoinCommand, ThroughputHistorySampler.NowMs,
            figures, stats is null ? null : PeersJson.Of(peers).Peers,
            stats is null ? null : SubscribersJson.Of(shown).Subscribers, origins, others, undecodable, scheduleProblem,
            OutboxLeaseView.Describe(node.Flood), searchRefusal));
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
