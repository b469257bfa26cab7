using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace FloodActors.AspNetCore;

/// <summary>The HTTP endpoints of one node: the dashboard, <c>/metrics</c> and the API.</summary>
internal sealed class NodeHttpEndpoints : IAsyncDisposable
{
    private static readonly TimeSpan GaugeTimeout = TimeSpan.FromSeconds(1);

    private readonly Flood _flood;
    private readonly Lazy<PrometheusExporter> _metrics;
    private readonly ThroughputHistorySampler _history;
    private readonly HttpApiHandlers _api;
    private readonly string _html;

    /// <param name="node">The node.</param>
    /// <param name="options">The resource limits for clients.</param>
    /// <param name="names">The host names whose pages may post messages.</param>
    /// <param name="stopping">Ends the event streams, which otherwise never end.</param>
    public NodeHttpEndpoints(
        LocalNodeDescription node, FloodPageOptions options, HostHeaderAllowList names, CancellationToken stopping)
    {
        _flood = node.Flood;
        _metrics = new Lazy<PrometheusExporter>(() => new PrometheusExporter(FloodMetricTags.Of(node.Flood)));
        _history = new ThroughputHistorySampler(node.Flood);
        _html = DashboardHtml.Html.Replace("{hostname-setting}", options.Names.Hostname, StringComparison.Ordinal);
        _api = new HttpApiHandlers(node, options, _history, names, stopping);
        _ = node.Flood.EnablePresenceAsync();
    }

    /// <summary>The Prometheus exporter. Histograms contain the measurements made since first access.</summary>
    public PrometheusExporter Metrics => _metrics.Value;

    /// <summary>Maps the routes.</summary>
    /// <param name="routes">The route builder.</param>
    /// <param name="page">Returns the endpoints' state; called for each request.</param>
    /// <param name="guard">Runs before each handler, and may write a response instead of calling the handler.</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<NodeHttpEndpoints> page, Func<HttpContext, Func<Task>, Task> guard)
    {
        var allowed = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        MapRead("/", (here, context) => here.ShowAsync(context));
        MapRead("/metrics", (here, context) => here.ScrapeAsync(context));
        foreach (var query in OperatorQueries.OverHttp)
            MapRead($"/api/{query.Name}", (here, context) => here._api.Query(context, query));
        foreach (var (verb, discards) in (ReadOnlySpan<(string, bool)>)[("retry", false), ("discard", true)])
            MapRoute(
                $"/api/dead-letters/{verb}", (here, context) => here._api.ChangeDeadLetters(context, discards),
                HttpMethods.Post);
        MapRoute("/api/events", (here, context) => here._api.Events(context), HttpMethods.Get);
        MapRoute("/api/page", (here, context) => here._api.Page(context), HttpMethods.Get);
        MapRoute("/api/messages", (here, context) => here._api.Append(context), HttpMethods.Post);
        // This POST changes nothing. If the application or a proxy denies it, the dashboard hides its actions.
        MapRoute(
            "/api/page/access", (_, context) => HttpResponses.Json(context, new PageAccessJson(MayChange: true)),
            HttpMethods.Post);
        MapRoute("/api/maps/edit", (here, context) => here._api.EditMap(context), HttpMethods.Post);
        foreach (var action in OperatorActions.Fields.Keys)
            MapRoute($"/api/{action}", (here, context) => here._api.Act(context, action), HttpMethods.Post);
        // Unknown API paths get a JSON error instead of a bare status code.
        routes.Map("/api/{**name}", Guarded((_, context) => WriteRoutingError(context, allowed)))
            .WithOrder(int.MaxValue);

        // Maps a route for both GET and HEAD, because monitoring tools use HEAD. The server omits the body for HEAD.
        void MapRead(string path, Func<NodeHttpEndpoints, HttpContext, Task> answer) =>
            MapRoute(path, answer, HttpMethods.Get, HttpMethods.Head);

        void MapRoute(string path, Func<NodeHttpEndpoints, HttpContext, Task> answer, params string[] methods)
        {
            allowed.Add(path, string.Join(", ", methods));
            routes.MapMethods(path, methods, Guarded(answer));
        }

        RequestDelegate Guarded(Func<NodeHttpEndpoints, HttpContext, Task> answer) => context => guard(context, () =>
        {
            AddSecurityHeaders(context.Response);
            return answer(page(), context);
        });
    }

    /// <summary>Adds the security headers that protect a response from other sites.</summary>
    public static void AddSecurityHeaders(HttpResponse response)
    {
        response.Headers.ContentSecurityPolicy = DashboardHtml.Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers.CacheControl = "no-store";
    }

    public async ValueTask DisposeAsync()
    {
        if (_metrics.IsValueCreated) _metrics.Value.Dispose();
        await _history.DisposeAsync().ConfigureAwait(false);
    }

    private static Task WriteRoutingError(HttpContext context, Dictionary<string, string> allowed)
    {
        var path = $"/api/{context.Request.RouteValues["name"]}";
        if (!allowed.TryGetValue(path, out var methods))
            return HttpResponses.Error(context, StatusCodes.Status404NotFound, $"There is no {path}.");
        context.Response.Headers.Allow = methods;
        return HttpResponses.Error(
            context, StatusCodes.Status405MethodNotAllowed,
            $"{path} does not support {context.Request.Method}. Allowed methods: {methods}.");
    }

    /// <summary>Serves the metrics. A node that is blocked or has stopped is served with its last gauges.</summary>
    private async Task ScrapeAsync(HttpContext context)
    {
        var peers = _flood.PrepareScrapeAsync().WaitAsync(GaugeTimeout);
        await ((Task)peers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (peers.IsCompletedSuccessfully) Metrics.RetainPeers(await peers.ConfigureAwait(false));
        await HttpResponses.Text(context, "text/plain; version=0.0.4; charset=utf-8", Metrics.Collect())
            .ConfigureAwait(false);
    }

    /// <summary>Serves the dashboard. Its script uses relative URLs, so the path must end with a slash.</summary>
    private Task ShowAsync(HttpContext context)
    {
        var path = (context.Request.PathBase + context.Request.Path).Value ?? "/";
        if (path.EndsWith('/')) return HttpResponses.Text(context, "text/html; charset=utf-8", _html);
        // The redirect is relative, because a proxy may have stripped a path prefix.
        context.Response.Redirect($"{Uri.EscapeDataString(path[(path.LastIndexOf('/') + 1)..])}/");
        return Task.CompletedTask;
    }
}
