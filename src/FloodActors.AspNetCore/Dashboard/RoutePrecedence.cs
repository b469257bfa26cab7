using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FloodActors.AspNetCore;

/// <summary>
/// Lets an application's route win over a dashboard route that matches the same request, so that an upgrade which adds
/// dashboard routes breaks no application. The two lists below exempt routes that were released without this rule.
/// Never add to those lists, because every new route must yield.
/// </summary>
internal static class RoutePrecedence
{
    /// <summary>
    /// These dashboard routes never yield to an application's route, because applications may rely on that released
    /// behaviour.
    /// </summary>
    private static readonly string[] NeverYield =
    [
        "/", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/values", "/api/nodes",
        "/api/subscribers", "/api/topics", "/api/groups", "/api/dead-letters", "/api/dead-letters/retry",
        "/api/dead-letters/discard", "/api/events", "/api/page", "/api/messages",
    ];

    /// <summary>
    /// These dashboard routes yield to an application's route only if the dashboard is mapped at the root. Under a
    /// prefix they keep their normal precedence, because applications may rely on that released behaviour.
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
