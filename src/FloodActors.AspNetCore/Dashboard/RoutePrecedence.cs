using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace FloodActors.AspNetCore;

/// <summary>
/// Lets an application's route win over a route that a later release has added to the dashboard, so that an upgrade
/// breaks no application. A route yields unless it is listed here, so both lists must never grow.
/// </summary>
internal static class RoutePrecedence
{
    private const string Api = "/api/";

    /// <summary>These routes have always been the dashboard's.</summary>
    private static readonly string[] NeverYield =
    [
        "/", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/values", "/api/nodes",
        "/api/subscribers", "/api/topics", "/api/groups", "/api/dead-letters", "/api/dead-letters/retry",
        "/api/dead-letters/discard", "/api/events", "/api/page", "/api/messages",
    ];

    /// <summary>These routes were released as ordinary routes of a dashboard that has a prefix.</summary>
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
        // Without a prefix, the path belongs to the application, so only a fallback route ranks lower. ASP.NET Core
        // accepts "~/" as another spelling of the root.
        if (route.RoutePattern.RawText?.TrimStart('~') == path) route.Order = int.MaxValue - 1;
        else if (!YieldOnlyAtRoot.Contains(path)) route.RoutePattern = WithLowPrecedence(route.RoutePattern, path);
    }

    /// <summary>
    /// Turns <c>/flood/api/a/b</c> into <c>/flood/api/{**name}</c>, with a constraint that accepts only <c>a/b</c>.
    /// ASP.NET Core ranks such a pattern below a literal or a parameter after <c>/flood/api</c>, but above a plain
    /// catch-all. A higher <c>Order</c> would also rank the route below a proxy's catch-all. The pattern keeps its
    /// text, which metrics and traces show as the route.
    /// </summary>
    private static RoutePattern WithLowPrecedence(RoutePattern pattern, string path)
    {
        var name = path[(path.StartsWith(Api, StringComparison.Ordinal) ? Api.Length : 1)..];
        var catchAll = RoutePatternFactory.ParameterPart(
            "name", @default: null, RoutePatternParameterKind.CatchAll,
            RoutePatternFactory.ParameterPolicy(new LiteralConstraint(name)));
        return RoutePatternFactory.Pattern(
            pattern.RawText,
            pattern.PathSegments.SkipLast(name.Count('/') + 1).Append(RoutePatternFactory.Segment(catchAll)));
    }

    /// <summary>Matches as a literal path does: in any case, and with or without a trailing slash.</summary>
    private sealed class LiteralConstraint(string literal) : IRouteConstraint
    {
        public bool Match(
            HttpContext? httpContext, IRouter? route, string routeKey, RouteValueDictionary values,
            RouteDirection routeDirection) =>
            values[routeKey] is string value
            && literal.Equals(value.EndsWith('/') ? value[..^1] : value, StringComparison.OrdinalIgnoreCase);
    }
}
