using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Constraints;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests, for every route of the dashboard, whether it or a route of the application answers.</summary>
public sealed class DashboardRouteTests
{
    [Theory]
    [InlineData("/{**rest}", 0), InlineData("/flood/{**rest}", 0), InlineData("/flood/api/{**rest}", 0)]
    [InlineData("/{a}/{b}/{c?}/{d?}", 0), InlineData("/flood/api/{id?}", 1), InlineData("{*a:nonfile}", int.MaxValue)]
    [InlineData("/flood/api/{**rest:nonfile}", 0), InlineData("/flood/api/{id:int}", 0)]
    [InlineData("/{tenant}/api/{entity}", 0)]
    public async Task General_or_unmatched_route_captures_nothing(string pattern, int order)
    {
        await using var app = await StartAsync(
            "", "/flood", app => app.Map(pattern, () => "application").WithOrder(order));

        foreach (var route in await RoutesAsync())
            Assert.Equal($"/flood{route.Path}", await AnswererAsync(app, "/flood", route));
    }

    [Theory]
    [InlineData("/{**rest}", 0), InlineData("{*path:nonfile}", int.MaxValue)]
    public async Task General_route_gets_the_paths_that_a_dashboard_at_the_root_lacks(string pattern, int order)
    {
        await using var app = await StartAsync("", "", app => app.Map(pattern, () => "").WithOrder(order));

        Assert.Equal("application", await AnswererAsync(app, "", ("GET", "/orders/7")));
        foreach (var route in await RoutesAsync()) Assert.Equal(route.Path, await AnswererAsync(app, "", route));
    }

    [Theory, InlineData("", "/flood"), InlineData("/ops", "/flood"), InlineData("/ops", ""), InlineData("", "")]
    public async Task Application_s_route_with_the_same_path_wins_if_its_order_is_lower(string group, string path)
    {
        var routes = await RoutesAsync();
        await using var app = await StartAsync(group, path, app =>
        {
            foreach (var route in routes)
                app.MapMethods(group + path + route.Path, [route.Method], () => "").WithOrder(-1);
        });

        foreach (var route in routes) Assert.Equal("application", await AnswererAsync(app, group + path, route));
    }

    [Theory]
    [InlineData("GET", "/API/Recurring/", "/flood/api/recurring"), InlineData("PUT", "/api/recurring", "application")]
    [InlineData("GET", "/api/recurring/a", "/flood/api/{**name}"), InlineData("GET", "/api", "/flood/api/{**name}")]
    [InlineData("POST", "/api/retrying", "/flood/api/{**name}")]
    public async Task Route_matches_like_a_literal_path(string method, string path, string expected)
    {
        await using var app = await StartAsync("", "/flood", app => app.MapPut("/flood/api/recurring", () => ""));

        Assert.Equal(expected, await AnswererAsync(app, "/flood", (method, path)));
    }

    [Fact]
    public async Task Preflight_reaches_the_application_s_route_although_the_dashboard_accepts_preflights()
    {
        await using var app = await StartAsync(
            "", "/flood", app => app.Map("/flood/api/orders", () => "").RequireCors(), allowsCors: true);
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        using var preflight = new HttpRequestMessage(HttpMethod.Options, "/flood/api/orders")
        {
            Headers = { { "Origin", "http://shop" }, { "Access-Control-Request-Method", "GET" } },
        };

        using var response = await http.SendAsync(preflight);

        Assert.Equal(["application"], response.Headers.GetValues("Answerer"));
    }

    [Fact]
    public async Task Every_route_keeps_the_constraints_and_defaults_of_an_enclosing_group()
    {
        await using var app = Build();
        var gate = new BoolRouteConstraint();

        app.MapGroup(RoutePatternFactory.Parse("/{tenant:int}", new { area = "ops" }, new { gate })).MapFlood();

        var endpoints = ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).ToList();
        Assert.NotEmpty(endpoints);
        Assert.All(endpoints.Select(endpoint => ((RouteEndpoint)endpoint).RoutePattern), pattern =>
        {
            Assert.Same(gate, Assert.Single(pattern.ParameterPolicies["gate"]).ParameterPolicy);
            Assert.Equal("int", Assert.Single(pattern.ParameterPolicies["tenant"]).Content);
            Assert.Equal("ops", pattern.Defaults["area"]);
        });
    }

    private static async Task<List<(string Method, string Path)>> RoutesAsync()
    {
        await using var app = Build();
        app.MapFlood("/");
        return
        [
            .. from endpoint in ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints)
               from method in endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? []
               select (method, ((RouteEndpoint)endpoint).RoutePattern.RawText!),
        ];
    }

    private static WebApplication Build()
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(["Isolated=true"]).Build());
        return builder.Build();
    }

    /// <summary>Starts an application that names the matched endpoint in a header, instead of calling it.</summary>
    private static async Task<WebApplication> StartAsync(
        string group, string path, Action<WebApplication> map, bool allowsCors = false)
    {
        var app = Build();
        app.Use((HttpContext context, RequestDelegate _) =>
        {
            var endpoint = (RouteEndpoint)context.GetEndpoint()!;
            context.Response.Headers["Answerer"] =
                endpoint.Metadata.Contains("dashboard") ? endpoint.RoutePattern.RawText : "application";
            return Task.CompletedTask;
        });
        map(app);
        var dashboard = app.MapGroup(group).MapFlood(path).WithMetadata("dashboard");
        if (allowsCors) dashboard.RequireCors();
        await app.StartAsync();
        return app;
    }

    private static async Task<string> AnswererAsync(
        WebApplication app, string prefix, (string Method, string Path) route)
    {
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        using var request = new HttpRequestMessage(new HttpMethod(route.Method), prefix + route.Path);
        using var response = await http.SendAsync(request);
        Assert.True(response.IsSuccessStatusCode, $"{route} answers {response.StatusCode}.");
        return response.Headers.GetValues("Answerer").Single();
    }
}
