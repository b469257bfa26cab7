using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Constraints;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests, for every route of the dashboard, whether it or a route of the application answers.</summary>
public sealed class AddedRouteTests
{
    /// <summary>The routes of 0.2.0-main.10. This list never grows.</summary>
    private static readonly string[] Established =
    [
        "/", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/values", "/api/nodes",
        "/api/subscribers", "/api/topics", "/api/groups", "/api/dead-letters", "/api/dead-letters/retry",
        "/api/dead-letters/discard", "/api/events", "/api/page", "/api/messages", "/api/page/access", "/api/maps/edit",
        "/api/history", "/api/maps", "/api/maps/values", "/api/scheduled", "/api/groups/pause", "/api/groups/resume",
        "/api/scheduled/cancel",
    ];

    [Theory]
    [InlineData("", "/flood", true), InlineData("", "/flood", false), InlineData("/ops", "/flood", true)]
    [InlineData("/ops", "", true), InlineData("", "", true)]
    public async Task Application_s_route_wins_over_each_added_route(string group, string path, bool hasMethod)
    {
        var prefix = group + path;
        var added = (await RoutesAsync()).FindAll(route => !Established.Contains(route.Path));
        Assert.Superset(
            new HashSet<(string, string)>
            {
                ("GET", "/api/recurring"), ("GET", "/api/recurring/runs"), ("GET", "/api/jobs"),
                ("GET", "/api/jobs/status"), ("POST", "/api/jobs/cancel"), ("POST", "/api/jobs/retry"),
            },
            added.ToHashSet());

        await using var app = await StartAsync(group, path, app =>
        {
            foreach (var route in added.GroupBy(route => route.Path, route => route.Method))
            {
                if (hasMethod) app.MapMethods(prefix + route.Key, route, () => "application");
                else app.Map(prefix + route.Key, () => "application");
            }
        });

        foreach (var route in added) Assert.Equal("application", await AnswererAsync(app, prefix, route));
    }

    [Fact]
    public async Task Application_s_route_with_a_parameter_wins_over_the_added_routes_only()
    {
        await using var app = await StartAsync("", "/flood", app =>
        {
            app.Map("/flood/api/{list}", () => "application");
            app.Map("/flood/api/{list:minlength(1)}/{action}", () => "application");
        });

        foreach (var route in await RoutesAsync())
        {
            var expected = Established.Contains(route.Path) ? $"/flood{route.Path}" : "application";
            Assert.Equal(expected, await AnswererAsync(app, "/flood", route));
        }
    }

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
    [InlineData("/flood/api/jobs/{**rest}", 0), InlineData("/flood/api/jobs/{id?}", 1)]
    [InlineData("/{area}/api/jobs/{id?}", 0), InlineData("/flood/api/{controller}/{action=Index}", 1)]
    public async Task Route_that_names_the_jobs_wins_over_their_routes_only(string pattern, int order)
    {
        // MVC creates one endpoint for each controller, with the controller's name as a required value.
        var parsed = RoutePatternFactory.Parse(
            pattern, defaults: null, parameterPolicies: null,
            pattern.Contains("{controller}") ? new RouteValueDictionary { ["controller"] = "Jobs" } : null);
        await using var app = await StartAsync("", "/flood", app => app.Map(parsed, () => "").WithOrder(order));

        foreach (var route in await RoutesAsync())
        {
            var isJobs = route.Path.StartsWith("/api/jobs", StringComparison.Ordinal);
            Assert.Equal(isJobs ? "application" : $"/flood{route.Path}", await AnswererAsync(app, "/flood", route));
        }
    }

    [Theory]
    [InlineData("127.0.0.1:*", true), InlineData("127.0.0.1", true), InlineData("*:*", true)]
    [InlineData("*.example.com", false), InlineData("*:1", false)]
    public async Task Route_for_one_host_wins_only_on_that_host(string host, bool wins)
    {
        await using var app = await StartAsync(
            "", "/flood", app => app.Map("/flood/api/jobs/{id}", () => "").RequireHost(host));

        Assert.Equal(
            wins ? "application" : "/flood/api/jobs/status",
            await AnswererAsync(app, "/flood", ("GET", "/api/jobs/status")));
    }

    [Theory]
    [InlineData("GET", "/API/Recurring/", "/flood/api/recurring"), InlineData("PUT", "/api/recurring", "application")]
    [InlineData("GET", "/api/recurring/a", "/flood/api/{**name}"), InlineData("GET", "/api", "/flood/api/{**name}")]
    [InlineData("POST", "/api/retrying", "/flood/api/{**name}")]
    public async Task Added_route_matches_like_a_literal_path(string method, string path, string expected)
    {
        await using var app = await StartAsync("", "/flood", app => app.MapPut("/flood/api/recurring", () => ""));

        Assert.Equal(expected, await AnswererAsync(app, "/flood", (method, path)));
    }

    [Theory]
    [InlineData("/flood/api/orders"), InlineData("/flood/api/recurring")]
    public async Task Preflight_reaches_the_application_s_route_although_the_dashboard_accepts_preflights(string path)
    {
        await using var app = await StartAsync("", "/flood", allowsCors: true, map: app =>
        {
            app.Map("/flood/api/orders", () => "").RequireCors();
            app.MapGet("/flood/api/recurring", () => "").RequireCors();
        });
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        using var preflight = new HttpRequestMessage(HttpMethod.Options, path)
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

        var endpoints = ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints);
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
