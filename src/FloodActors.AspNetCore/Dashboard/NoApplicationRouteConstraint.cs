using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.AspNetCore;

/// <summary>
/// Keeps a dashboard's route from matching a request that a specific route of the application also matches. A higher
/// <c>Order</c> cannot do that, because it would also rank the route below a proxy's catch-all.
/// </summary>
/// <param name="prefix">The segments that a specific route must spell out, such as <c>/flood/api</c>.</param>
internal sealed class NoApplicationRouteConstraint(RoutePatternPathSegment[] prefix) : IRouteConstraint
{
    /// <summary>A constraint needs a key, which need not name a parameter of the route.</summary>
    private const string Key = nameof(NoApplicationRouteConstraint);

    /// <param name="pattern">The route's pattern, with the prefixes and constraints of all enclosing groups.</param>
    /// <param name="path">The route's literal path within the dashboard.</param>
    public static RoutePattern AddTo(RoutePattern pattern, string path)
    {
        var policies = new RouteValueDictionary
        {
            [Key] = new NoApplicationRouteConstraint([.. pattern.PathSegments.SkipLast(path.Count('/') - 1)]),
        };
        // The segments already contain the policies of their parameters.
        foreach (var (key, references) in pattern.ParameterPolicies.Where(one => pattern.GetParameter(one.Key) is null))
            policies[key] = references.Select(reference => reference.ParameterPolicy).ToArray();
        return RoutePatternFactory.Pattern(pattern.RawText, new(pattern.Defaults), policies, pattern.PathSegments);
    }

    public bool Match(
        HttpContext? httpContext, IRouter? route, string routeKey, RouteValueDictionary values,
        RouteDirection routeDirection) =>
        httpContext is null || !httpContext.RequestServices.GetRequiredService<EndpointDataSource>().Endpoints
            .OfType<RouteEndpoint>().Any(other => IsSpecific(other) && AcceptsMethod(other, httpContext.Request)
                && AcceptsPath(other.RoutePattern, httpContext));

    private static bool IsLiteral(RoutePatternPathSegment segment) => segment.Parts is [RoutePatternLiteralPart];

    private static bool AcceptsMethod(Endpoint other, HttpRequest request) =>
        other.Metadata.GetMetadata<IHttpMethodMetadata>() is not { HttpMethods: [_, ..] methods } metadata
        || methods.Contains(request.Method)
        || (metadata.AcceptCorsPreflight && methods.Contains(request.Headers.AccessControlRequestMethod.ToString()));

    private static bool AcceptsPath(RoutePattern other, HttpContext context)
    {
        var (values, policies) =
            (new RouteValueDictionary(), context.RequestServices.GetRequiredService<ParameterPolicyFactory>());
        return new TemplateMatcher(new RouteTemplate(other), new(other.Defaults)).TryMatch(context.Request.Path, values)
            && other.ParameterPolicies.All(ofKey => ofKey.Value
                .Select(reference => policies.Create(other.GetParameter(ofKey.Key), reference))
                .OfType<IRouteConstraint>()
                .All(one => one.Match(context, route: null, ofKey.Key, values, RouteDirection.IncomingRequest)));
    }

    /// <summary>
    /// Conventional and fallback routes have a positive order. ASP.NET Core itself prefers a route for one host.
    /// </summary>
    private bool IsSpecific(RouteEndpoint other) => other is { Order: <= 0, RoutePattern: var pattern }
        && !pattern.ParameterPolicies.ContainsKey(Key) && !pattern.Parameters.Any(parameter => parameter.IsCatchAll)
        && other.Metadata.GetMetadata<IHostMetadata>() is null
        && other.Metadata.GetMetadata<ISuppressMatchingMetadata>() is not { SuppressMatching: true }
        && prefix.Zip(pattern.PathSegments).All(pair => !IsLiteral(pair.First) || IsLiteral(pair.Second));
}
