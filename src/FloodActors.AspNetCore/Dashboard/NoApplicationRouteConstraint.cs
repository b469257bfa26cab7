using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.AspNetCore;

/// <summary>
/// Keeps a dashboard's route from matching a request that a specific route of the application (see
/// <see cref="IsSpecific"/>) also matches. Giving the dashboard's route a higher <c>Order</c> would not do, because
/// that route would then also lose to a catch-all route, such as a reverse proxy's.
/// </summary>
/// <param name="prefix">The segments before the route's own name, such as <c>/flood/api</c>.</param>
internal sealed class NoApplicationRouteConstraint(RoutePatternPathSegment[] prefix) : IRouteConstraint
{
    /// <summary>ASP.NET Core requires a key for each constraint. This key names no parameter of the route.</summary>
    private const string Key = nameof(NoApplicationRouteConstraint);

    /// <param name="pattern">The route's pattern, with the prefixes and constraints of all enclosing groups.</param>
    /// <param name="path">The route's literal path within the dashboard.</param>
    public static RoutePattern AddTo(RoutePattern pattern, string path)
    {
        var policies = new RouteValueDictionary
        {
            [Key] = new NoApplicationRouteConstraint([.. pattern.PathSegments.SkipLast(path.Count('/') - 1)]),
        };
        // The parameters' constraints are not copied separately, because the segments already contain them.
        foreach (var (key, references) in pattern.ParameterPolicies.Where(one => pattern.GetParameter(one.Key) is null))
            policies[key] = references.Select(reference => reference.ParameterPolicy).ToArray();
        return RoutePatternFactory.Pattern(pattern.RawText, new(pattern.Defaults), policies, pattern.PathSegments);
    }

    public bool Match(
        HttpContext? httpContext, IRouter? route, string routeKey, RouteValueDictionary values,
        RouteDirection routeDirection) =>
        httpContext is null || !httpContext.RequestServices.GetRequiredService<EndpointDataSource>().Endpoints
            .OfType<RouteEndpoint>().Any(other => IsSpecific(other) && AcceptsMethod(other, httpContext.Request)
                && AcceptsHost(other, httpContext.Request) && AcceptsPath(other.RoutePattern, httpContext));

    private static bool IsLiteral(RoutePatternPathSegment segment) => segment.Parts is [RoutePatternLiteralPart];

    private static bool AcceptsMethod(Endpoint other, HttpRequest request) =>
        other.Metadata.GetMetadata<IHttpMethodMetadata>() is not { HttpMethods: [_, ..] methods } metadata
        || methods.Contains(request.Method)
        || (metadata.AcceptCorsPreflight && methods.Contains(request.Headers.AccessControlRequestMethod.ToString()));

    /// <summary>
    /// Whether the request's host satisfies the endpoint's <c>RequireHost</c>, if it has one. Each required host has
    /// the form <c>name</c> or <c>name:port</c>, and may contain wildcards.
    /// </summary>
    private static bool AcceptsHost(Endpoint other, HttpRequest request) =>
        other.Metadata.GetMetadata<IHostMetadata>() is not { Hosts: { Count: > 0 } hosts }
        || hosts.Select(host => new HostString(host)).Any(host => HostString.MatchesAny(request.Host.Host, [host.Host])
            && (host.Port is null || host.Port == (request.Host.Port ?? (request.IsHttps ? 443 : 80))));

    /// <summary>
    /// Returns the only value that a route parameter accepts, or null if it has no such value. For example, the
    /// endpoint of a controller has the parameter <c>{controller}</c>, but matches only that controller's name.
    /// </summary>
    private static string? RequiredValueOf(RoutePattern pattern, string parameter) =>
        pattern.RequiredValues.GetValueOrDefault(parameter) as string;

    private static bool AcceptsPath(RoutePattern other, HttpContext context)
    {
        var (values, policies) =
            (new RouteValueDictionary(), context.RequestServices.GetRequiredService<ParameterPolicyFactory>());
        return new TemplateMatcher(new RouteTemplate(other), new(other.Defaults)).TryMatch(context.Request.Path, values)
            && other.Parameters.All(parameter => RequiredValueOf(other, parameter.Name) is not { } required
                || required.Equals($"{values[parameter.Name]}", StringComparison.OrdinalIgnoreCase))
            && other.ParameterPolicies.All(ofKey => ofKey.Value
                .Select(reference => policies.Create(other.GetParameter(ofKey.Key), reference))
                .OfType<IRouteConstraint>()
                .All(one => one.Match(context, route: null, ofKey.Key, values, RouteDirection.IncomingRequest)));
    }

    private bool IsSpecific(RouteEndpoint other) => !other.RoutePattern.ParameterPolicies.ContainsKey(Key)
        && other.Metadata.GetMetadata<ISuppressMatchingMetadata>() is not { SuppressMatching: true }
        && (HasOwnName(other.RoutePattern) || IsBelowPrefix(other));

    /// <summary>
    /// Whether the pattern's first segment after the dashboard's prefix is a fixed name, such as <c>jobs</c>. That is a
    /// literal, or a parameter that accepts only one value.
    /// </summary>
    private bool HasOwnName(RoutePattern other) =>
        other.PathSegments.ElementAtOrDefault(prefix.Length) is { } segment && (IsLiteral(segment)
            || (segment.Parts is [RoutePatternParameterPart part] && RequiredValueOf(other, part.Name) is not null));

    /// <summary>
    /// Whether a route has a literal segment wherever the dashboard's prefix has one, and is neither a catch-all nor a
    /// fallback route. Any route with a positive <c>Order</c> counts as a fallback.
    /// </summary>
    private bool IsBelowPrefix(RouteEndpoint other) => other is { Order: <= 0, RoutePattern: var pattern }
        && !pattern.Parameters.Any(parameter => parameter.IsCatchAll)
        && prefix.Zip(pattern.PathSegments).All(pair => !IsLiteral(pair.First) || IsLiteral(pair.Second));
}
