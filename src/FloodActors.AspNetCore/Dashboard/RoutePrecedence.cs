using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FloodActors.AspNetCore;

/// <summary>
/// Makes a dashboard route yield: if one of the application's own routes matches the same request, the application's
/// route wins. A new version of this library can thus add dashboard routes without taking over an application's URLs.
/// The two lists below hold the exceptions, which were released before this rule. Never add a route to those lists.
/// </summary>
internal static class RoutePrecedence
{
    /// <summary>
    /// These dashboard routes never yield to an application's route. They were released with ASP.NET Core's normal
    /// route precedence, and existing applications may rely on that.
    /// </summary>
    private static readonly string[] NeverYield =
    [
        "/", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/values", "/api/nodes",
        "/api/subscribers", "/api/topics", "/api/groups", "/api/dead-letters", "/api/dead-letters/retry",
        "/api/dead-letters/discard", "/api/events", "/api/page", "/api/messages",
    ];

    /// <summary>
    /// These dashboard routes yield to an application's route only if the dashboard is mapped at <c>/</c>. Under a
    /// prefix such as <c>/flood</c>, they were released with ASP.NET Core's normal route precedence, and existing
    /// applications may rely on that.
    /// </summary>
    private static readonly string[] YieldOnlyAtRoot =
    [
        "/api/page/access", "/api/maps/edit", "/api/history", "/api/maps", "/api/maps/values", "/api/scheduled",
        "/api/groups/pause", "/api/groups/resume", "/api/scheduled/cancel",
    ];

    /// <summary>Makes a dashboard endpoint yield to the application's routes, unless a list above exempts it.</summary>
    /// <param name="endpoint">The endpoint, whose pattern includes the prefixes of all enclosing groups.</param>
    /// <param name="path">The route's literal path within the dashboard.</param>
    public static void Apply(EndpointBuilder endpoint, string path)
    {
        if (endpoint is not RouteEndpointBuilder route || NeverYield.Contains(path)) return;
        // If the whole pattern equals the path (ASP.NET Core also accepts "~/" for "/"), the dashboard is mapped at the
        // root, among the application's own URLs. The route then gets the second-lowest priority, so it loses to every
        // route except a fallback, whose Order is int.MaxValue.
        if (route.RoutePattern.RawText?.TrimStart('~') == path) route.Order = int.MaxValue - 1;
        else if (!YieldOnlyAtRoot.Contains(path))
            route.RoutePattern = NoApplicationRouteConstraint.AddTo(route.RoutePattern, path);
    }
}
