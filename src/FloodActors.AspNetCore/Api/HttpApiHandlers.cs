using System.Text.Json;
using FloodActors.Hosting.Admin;
using FloodActors.Jobs;
using Microsoft.AspNetCore.Http;

namespace FloodActors.AspNetCore;

/// <summary>
/// The handlers of the HTTP API. JSON field names match the events that the CLI prints with <c>--json</c>.
/// </summary>
internal sealed class HttpApiHandlers(
    LocalNodeDescription node, FloodPageOptions settings, ThroughputHistorySampler history, HostHeaderAllowList names,
    CancellationToken stopping)
{
    /// <summary>The timeout for a query to the node.</summary>
    public static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The number of bytes that a response buffers before flushing to the client.</summary>
    private const int FlushThresholdBytes = 32 << 10;

    private readonly DashboardUpdateStream _page = new(node, history, settings.SearchRefusal);
    private readonly PostMessageEndpoint _posts = new(node.Flood, settings, new CrossSiteGuard(settings, names));

    /// <summary>
    /// Allows one <c>/api/data</c> response at a time, because a slow client keeps the whole snapshot in memory.
    /// </summary>
    private readonly SemaphoreSlim _dataLock = new(1);

    /// <summary>Allows one search at a time, so that dashboards cannot occupy the node or its store.</summary>
    private readonly SemaphoreSlim _listLock = new(1);

    private int _streamCount;

    public DeadLetterApi DeadLetters { get; } = new(node.Flood, settings, new CrossSiteGuard(settings, names));

    public Task Node(HttpContext context) => HttpResponses.Json(context, json =>
    {
        json.WriteString("name", node.Name);
        json.WriteString("address", node.Address);
    });

    public async Task Peers(HttpContext context)
    {
        var peers = await node.Flood.PeersAsync();
        await HttpResponses.Json(context, json => AdminJson.WritePeers(json, peers));
    }

    public async Task Stats(HttpContext context)
    {
        var stats = await node.Flood.StatsAsync();
        await HttpResponses.Json(context, json => NodeStateJsonWriter.Stats(json, stats));
    }

    /// <summary>Returns the latest values whose key or topic contains the <c>?find=</c> text.</summary>
    public async Task Values(HttpContext context)
    {
        var text = context.Request.Query["find"].ToString();
        var latest = (await node.Flood.DataAsync()).Latest;
        await HttpResponses.Json(context, json =>
        {
            json.WriteStartArray("values");
            foreach (var value in latest.Where(value => !value.IsRemoval && (IsIn(value.Topic) || IsIn(value.Key)))
                .Take(RecentKeyValueCache.MaxKeys))
                NodeStateJsonWriter.DataMessage(json, value, DashboardUpdateStream.MaxPayloadBytes);
            json.WriteEndArray();
        });

        bool IsIn(string? name) => name?.Contains(text, StringComparison.OrdinalIgnoreCase) == true;
    }

    /// <summary>
    /// Lists every node of the flood. The first call makes this node start broadcasting its own details and links to
    /// the other nodes.
    /// </summary>
    public async Task Nodes(HttpContext context)
    {
        var nodes = await node.Flood.NodesAsync();
        await HttpResponses.Json(context, json => AdminJson.WriteNodes(json, nodes));
    }

    /// <summary>
    /// Lists the durable subscriptions. An entry that stores a consumer group's offset is reported with that group's
    /// lag.
    /// </summary>
    public async Task Subscribers(HttpContext context)
    {
        var subscribers = await node.Flood.Store.ListSubscriptionsAsync();
        var lags = (subscribers.Count == 0 ? [] : await node.Flood.GetGroupsAsync(context.RequestAborted))
            .Where(group => group.Topic is not null)
            .ToDictionary(group => (group.Name, group.Topic), group => (long?)group.Lag);
        var corrected = subscribers.Select(offset => ConsumerGroupOffsets.WithLag(offset, lags.GetValueOrDefault));
        await HttpResponses.Json(context, json => AdminJson.WriteSubscribers(json, corrected));
    }

    /// <summary>Lists the topics whose name contains the <c>?find=</c> text, with their subscribers.</summary>
    public async Task Topics(HttpContext context)
    {
        var view = await TopicView.ReadAsync(node.Flood, context.Request.Query["find"].ToString());
        await HttpResponses.Json(context, json => AdminJson.WriteTopics(json, view));
    }

    /// <summary>Lists the consumer groups and singleton tasks.</summary>
    public async Task Groups(HttpContext context)
    {
        try
        {
            var groups = await node.Flood.GetGroupsAsync(context.RequestAborted);
            var jobs = node.Flood.StateOf<JobCounter>();
            await HttpResponses.Json(context, json => AdminJson.WriteGroups(json, groups, jobs));
        }
        catch (Exception e) when (e is InvalidOperationException or FloodStoreException)
        {
            // The node cannot answer now, for example because its disk is full.
            await HttpResponses.Error(context, StatusCodes.Status503ServiceUnavailable, e.Message);
        }
    }

    /// <summary>Serves one of the <see cref="PagedLists"/>.</summary>
    public Task List(HttpContext context, string name) => ApiRequests.ReportErrors(context, async () =>
    {
        var searchesMessages = name is AdminQueryNames.History or AdminQueryNames.Scheduled or AdminQueryNames.Retrying
            or AdminQueryNames.Jobs or AdminQueryNames.RecurringRuns;
        if (searchesMessages && !await AdmitSearch(context)) return;
        var read = PagedLists.ByName[name];
        Action<Utf8JsonWriter> write;
        await _listLock.WaitAsync(context.RequestAborted);
        try
        {
            write = await read(node.Flood, new ListQuery($"{context.Request.QueryString}"), context.RequestAborted);
        }
        finally
        {
            _listLock.Release();
        }
        await HttpResponses.Json(context, write);
    });

    /// <summary>
    /// Serves a job's status. Many clients may poll a status, so this method does not take <see cref="_listLock"/>,
    /// which makes the requests for lists run one at a time.
    /// </summary>
    public Task JobStatus(HttpContext context) => ApiRequests.ReportErrors(context, async () =>
    {
        if (!await AdmitSearch(context)) return;
        var query = new ListQuery($"{context.Request.QueryString}");
        await HttpResponses.Json(context, await JobStatusView.ReadAsync(node.Flood, query, context.RequestAborted));
    });

    /// <summary>Runs one of the <see cref="OperatorActions"/>, to its end even if the client disconnects.</summary>
    public Task Act(HttpContext context, string action) => ApiRequests.ReportErrors(context, async () =>
    {
        if (!await new CrossSiteGuard(settings, names).Admit(context, OperatorActions.UsageOf(action))) return;
        var request = await ApiRequests.ReadBody(context, settings);
        var result = await OperatorActions.RunAsync(node.Flood, action, request);
        context.Response.StatusCode = result.Outcome switch
        {
            JobCommandOutcome.NotFound => StatusCodes.Status404NotFound,
            JobCommandOutcome.Unchanged => StatusCodes.Status409Conflict,
            JobCommandOutcome.Requested => StatusCodes.Status202Accepted,
            _ => StatusCodes.Status200OK,
        };
        await HttpResponses.Json(context, result.Write);
    });

    public async Task Data(HttpContext context)
    {
        await _dataLock.WaitAsync(context.RequestAborted);
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
            timeout.CancelAfter(settings.BodyTimeout);
            await WriteData(context, await node.Flood.DataAsync(), timeout.Token);
        }
        catch (OperationCanceledException)
        {
            // The client disconnected or timed out. Abort the connection so that a partial response does not look
            // complete.
            context.Abort();
        }
        finally
        {
            _dataLock.Release();
        }
    }

    /// <summary>
    /// Streams the retained messages and then live events as server-sent events. A client that reads too slowly misses
    /// messages, and receives an event that reports the gap.
    /// </summary>
    public Task Events(HttpContext context) =>
        ServeStream(context, () => ServerSentEventsEndpoint.Serve(context, node.Flood));

    /// <summary>Streams the dashboard's data as server-sent events.</summary>
    public Task Page(HttpContext context) => ServeStream(context, () => _page.Serve(context));

    /// <summary>
    /// Appends <c>{"text": "..."}</c> or <c>{"json": value}</c>, and responds once the message is in the log.
    /// </summary>
    public Task Append(HttpContext context) => _posts.Append(context);

    /// <summary>Sets or removes a map's value, but refuses a value that this node's map could not decode.</summary>
    public Task EditMap(HttpContext context) =>
        ApiRequests.ReportErrors(context, () => _posts.Append(context, editsMap: true));

    private static async Task WriteData(
        HttpContext context, FloodData data, CancellationToken cancellation)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        var body = context.Response.BodyWriter;
        await using var json = new Utf8JsonWriter(body, NodeStateJsonWriter.Options);
        json.WriteStartObject();
        foreach (var (name, messages) in NodeStateJsonWriter.PartsOf(data))
        {
            json.WriteStartArray(name);
            foreach (var message in messages)
            {
                NodeStateJsonWriter.DataMessage(json, message);
                if (json.BytesPending + body.UnflushedBytes < FlushThresholdBytes) continue;
                json.Flush();
                await body.FlushAsync(cancellation);
            }
            json.WriteEndArray();
        }
        json.WriteEndObject();
        json.Flush();
        await body.FlushAsync(cancellation);
    }

    /// <summary>
    /// Returns true if <c>FloodPageOptions.AllowMessageSearch</c> lets clients list and search messages. Otherwise, it
    /// answers the request with status 403 and returns false.
    /// </summary>
    private async Task<bool> AdmitSearch(HttpContext context)
    {
        if (settings.SearchRefusal is not { } refusal) return true;
        await HttpResponses.Error(context, StatusCodes.Status403Forbidden, refusal);
        return false;
    }

    private async Task ServeStream(HttpContext context, Func<Task> serve)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        context.RequestAborted = end.Token;
        try
        {
            if (Interlocked.Increment(ref _streamCount) <= settings.MaxFollowers)
            {
                await serve();
                return;
            }
            await HttpResponses.Error(
                context,
                StatusCodes.Status503ServiceUnavailable,
                $"{settings.MaxFollowers} dashboards or event streams are already open on this node "
                + $"({settings.Names.MaxFollowers}).");
        }
        catch (OperationCanceledException)
        {
            // The client disconnected or the server is stopping. The subscription has already ended.
            context.Abort();
        }
        finally
        {
            Interlocked.Decrement(ref _streamCount);
        }
    }
}
