using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FloodActors.AspNetCore;

/// <summary>
/// Lets an application's route win over a route that a later release has added to the dashboard, so that an upgrade
/// breaks no application. A route yields unless it is listed here, so both lists must never grow.
/// </summary>
internal static class RoutePrecedence
{
    /// <summary>
    /// These routes never yield to the application's, because earlier releases have let them win.
    /// </summary>
    private static readonly string[] NeverYield =
    [
        "/", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/values", "/api/nodes",
        "/api/subscribers", "/api/topics", "/api/groups", "/api/dead-letters", "/api/dead-letters/retry",
        "/api/dead-letters/discard", "/api/events", "/api/page", "/api/messages",
    ];

    /// <summary>
    /// Earlier releases had these routes win over the application's if the dashboard has a prefix. They therefore yield
    /// only in a dashboard at the root.
    /// </summary>
    private static readonly string[] YieldOnlyAtRoot =
    [
        "/api/page/access", "/api/maps/edit", "/api/history", "/api/maps", "/api/maps/values", "/api/scheduled",
        "/api/groups/pause", "/api/groups/resume", "/api/scheduled/cancel",
    ];

    /// <param name="endpoint">The endpoint, whose pattern includes the prefixes of all enclosing groups.</param>
    /// <param name="path">The route's literal path within the dashboard.</param>
    public static void Apply(EndpointBuilder endpoint, string path)
    {
        if (endpoint is not RouteEndpointBuilder route || NeverYield.Contains(path)) return;
        // A dashboard without a prefix shares its paths with the application, so its route yields to every route except
        // a fallback. ASP.NET Core accepts "~/" as another spelling of the root.
        if (route.RoutePattern.RawText?.TrimStart('~') == path) route.Order = int.MaxValue - 1;
        else if (!YieldOnlyAtRoot.Contains(path))
            route.RoutePattern = NoApplicationRouteConstraint.AddTo(route.RoutePattern, path);
    }
}
