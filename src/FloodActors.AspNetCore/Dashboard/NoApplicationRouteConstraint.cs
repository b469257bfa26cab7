using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.AspNetCore;

/// <summary>
/// A constraint on a dashboard route, which rejects a request if one of the application's own routes also matches it.
/// Only the application's specific routes count (see <see cref="IsSpecific"/>), and not a general one such as a reverse
/// proxy's <c>/{**rest}</c>. Lowering the dashboard route's priority with <c>Order</c> cannot make that distinction,
/// because the general route would then win too.
/// </summary>
/// <param name="prefix">
/// The dashboard route's leading segments: the path at which the dashboard is mapped, and the first segment of the
/// route's path within the dashboard. For <c>/flood/api/jobs/status</c>, that is <c>/flood/api</c>.
/// </param>
internal sealed class NoApplicationRouteConstraint(RoutePatternPathSegment[] prefix) : IRouteConstraint
{
    /// <summary>
    /// The key under which this constraint is stored in a route pattern. ASP.NET Core normally stores a constraint
    /// under the name of the route parameter that it checks, but this constraint checks the whole request.
    /// </summary>
    private const string Key = nameof(NoApplicationRouteConstraint);

    /// <summary>Returns a copy of a dashboard route's pattern with this constraint added.</summary>
    /// <param name="pattern">The route's pattern, with the prefixes and constraints of all enclosing groups.</param>
    /// <param name="path">The route's literal path within the dashboard.</param>
    public static RoutePattern AddTo(RoutePattern pattern, string path)
    {
        var policies = new RouteValueDictionary
        {
            [Key] = new NoApplicationRouteConstraint([.. pattern.PathSegments.SkipLast(path.Count('/') - 1)]),
        };
        // Copy the existing constraints that belong to no route parameter. A parameter's constraints are part of its
        // path segment, so the new pattern gets them with the segments below.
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
    /// Whether an application's route has a fixed name directly after the prefix, as <c>/flood/api/jobs/{id}</c> has
    /// <c>jobs</c> after <c>/flood/api</c>. A fixed name is a literal, or a parameter that accepts only one value.
    /// </summary>
    private bool HasOwnName(RoutePattern other) =>
        other.PathSegments.ElementAtOrDefault(prefix.Length) is { } segment && (IsLiteral(segment)
            || (segment.Parts is [RoutePatternParameterPart part] && RequiredValueOf(other, part.Name) is not null));

    /// <summary>
    /// Whether an application's route is meant for the paths under the prefix, as <c>/flood/api/{name}</c> is and
    /// <c>/{a}/{b}/{c}</c> is not. The route must have a literal segment wherever the prefix has one, and must be
    /// neither a catch-all nor a fallback route. Any route with a positive <c>Order</c> counts as a fallback.
    /// </summary>
    private bool IsBelowPrefix(RouteEndpoint other) => other is { Order: <= 0, RoutePattern: var pattern }
        && !pattern.Parameters.Any(parameter => parameter.IsCatchAll)
        && prefix.Zip(pattern.PathSegments).All(pair => !IsLiteral(pair.First) || IsLiteral(pair.Second));
}
