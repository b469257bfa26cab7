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

    private readonly DashboardUpdateStream _page = new(node, history, settings.SearchRefusal);
    private readonly PostMessageEndpoint _posts = new(node.Flood, settings, new CrossSiteGuard(settings, names));
    private readonly CrossSiteGuard _guard = new(settings, names);

    private readonly Dictionary<QueryLane, SemaphoreSlim> _lanes =
        Enum.GetValues<QueryLane>().ToDictionary(lane => lane, _ => new SemaphoreSlim(1));

    private int _streamCount;

    /// <summary>Answers one of the <see cref="OperatorQueries"/>.</summary>
    public Task Query(HttpContext context, OperatorQuery query) => ApiRequests.ReportErrors(context, async () =>
    {
        if (query.Reveals == Reveals.StoredPayloads && settings.SearchRefusal is { } refusal)
            await HttpResponses.Error(context, StatusCodes.Status403Forbidden, refusal);
        else if (query.Lane == QueryLane.Snapshot) await SendSnapshot(context, Read);
        else await HttpResponses.Json(context, await InLane(context, query.Lane, Read));

        Task<object> Read() => query.ReadAsync(node, new($"{context.Request.QueryString}"), context.RequestAborted);
    });

    /// <summary>Retries or discards dead letters, to the end even if the client disconnects.</summary>
    public Task ChangeDeadLetters(HttpContext context, bool discards) => ApiRequests.ReportErrors(context, async () =>
    {
        if (!await _guard.Admit(context, DeadLetterRequest.Usage)) return;
        var request = DeadLetterRequest.Parse(await ApiRequests.ReadBody(context, settings));
        var queue = request.QueueOf(node.Flood);
        var (count, unsearched) =
            await InLane(context, QueryLane.DeadLetters, () => request.Search.ChangeAsync(queue, discards));
        await HttpResponses.Json(context, new DeadLetterChangeJson(count, unsearched > 0 ? unsearched : null));
    });

    /// <summary>Runs one of the <see cref="OperatorActions"/>, to its end even if the client disconnects.</summary>
    public Task Act(HttpContext context, string action) => ApiRequests.ReportErrors(context, async () =>
    {
        if (!await _guard.Admit(context, OperatorActions.UsageOf(action))) return;
        var request = await ApiRequests.ReadBody(context, settings);
        var result = await OperatorActions.RunAsync(node.Flood, action, request);
        context.Response.StatusCode = (result as JobCommandJson)?.Outcome switch
        {
            JobCommandOutcome.NotFound => StatusCodes.Status404NotFound,
            JobCommandOutcome.Unchanged => StatusCodes.Status409Conflict,
            JobCommandOutcome.Requested => StatusCodes.Status202Accepted,
            _ => StatusCodes.Status200OK,
        };
        await HttpResponses.Json(context, result);
    });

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

    private async Task<T> InLane<T>(HttpContext context, QueryLane? lane, Func<Task<T>> operation)
    {
        if (lane is null) return await operation();
        await _lanes[lane.Value].WaitAsync(context.RequestAborted);
        try
        {
            return await operation();
        }
        finally
        {
            _lanes[lane.Value].Release();
        }
    }

    /// <summary>Holds the lane until the client has the whole answer, and therefore limits that time.</summary>
    private Task<bool> SendSnapshot(HttpContext context, Func<Task<object>> read) =>
        InLane(context, QueryLane.Snapshot, async () =>
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
            timeout.CancelAfter(settings.BodyTimeout);
            try
            {
                await HttpResponses.Json(context, await read(), timeout.Token);
                return true;
            }
            catch (OperationCanceledException)
            {
                // The client disconnected or timed out. Abort, so that a partial response does not look complete.
                context.Abort();
                return false;
            }
        });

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
