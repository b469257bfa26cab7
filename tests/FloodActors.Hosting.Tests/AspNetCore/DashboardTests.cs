using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Akka.Hosting;
using FloodActors.AspNetCore;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the dashboard inside an application: <c>app.MapFlood("/flood")</c>.</summary>
public sealed class DashboardTests
{
    [Fact]
    public async Task Dashboard_is_served_under_the_mapped_path()
    {
        await using var app = await Start(page => { });
        using var http = Client(app);
        Assert.Equal("flood/", (await http.GetAsync("flood")).Headers.Location?.OriginalString);
        Assert.Contains("<title>flood</title>", await http.GetStringAsync("flood/"), StringComparison.Ordinal);
        using (var posted = await http.PostAsJsonAsync("flood/api/messages", new { text = "hello" }))
            Assert.Equal(HttpStatusCode.OK, posted.StatusCode);
        var data = await http.GetFromJsonAsync<JsonElement>("flood/api/data");
        Assert.Equal("hello", data.GetProperty("messages")[0].GetProperty("payload").GetString());
        Assert.Contains("flood_messages_appended_total", await http.GetStringAsync("flood/metrics"),
            StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("api/data")).StatusCode);
    }

    [Theory]
    [InlineData("GET", "nothing", HttpStatusCode.NotFound, "There is no /api/nothing.", null)]
    [InlineData(
        "PUT", "peers", HttpStatusCode.MethodNotAllowed,
        "/api/peers does not support PUT. Allowed methods: GET, HEAD.", "GET, HEAD")]
    public async Task Unknown_API_path_or_method_returns_a_JSON_error(
        string method, string name, HttpStatusCode status, string reason, string? allowed)
    {
        await using var app = await Start(page => { });
        using var http = Client(app);
        using var asked = new HttpRequestMessage(new HttpMethod(method), $"flood/api/{name}");
        using var answer = await http.SendAsync(asked);
        Assert.Equal(status, answer.StatusCode);
        Assert.Equal(
            reason, (await answer.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("reason").GetString());
        Assert.Equal(allowed, answer.Content.Headers.Allow.Count == 0 ? null : $"{answer.Content.Headers.Allow}");
    }

    [Fact]
    public async Task Dashboard_without_an_authorization_policy_allows_only_local_development_requests()
    {
        await using var app = await Start(page => { });
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.OK, await Get());
        Assert.Equal(HttpStatusCode.Forbidden, await Get(("From", "10.1.2.3")));
        Assert.Equal(HttpStatusCode.Forbidden, await Get(("X-Forwarded-For", "10.1.2.3")));
        Assert.Equal(HttpStatusCode.Forbidden, await Get(("X-Original-For", "10.1.2.3")));
        Assert.Equal(HttpStatusCode.Forbidden, await Get(("Host", "evil.example")));
        Assert.Equal(HttpStatusCode.Forbidden, await Get(("Origin", "https://evil.example")));

        await using var live = await Start(page => { }, "Production");
        using var toProxy = Client(live);
        using var refused = await toProxy.GetAsync("flood/api/stats");
        Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);
        Assert.Contains(
            "app.MapFlood(...).RequireAuthorization()", await refused.Content.ReadAsStringAsync(),
            StringComparison.Ordinal);

        await using var open = await Start(page => page.AllowAnonymous(), "Production");
        using var toAll = Client(open);
        Assert.Equal(HttpStatusCode.OK, await GetStatus(toAll, ("From", "10.1.2.3")));

        Task<HttpStatusCode> Get(params (string, string)[] headers) => GetStatus(http, headers);
    }

    [Fact]
    public async Task Application_authorization_policy_controls_dashboard_access()
    {
        await using var app = await Start(page => page.RequireAuthorization(policy =>
            policy.RequireAssertion(asked =>
                ((HttpContext)asked.Resource!).Request.Headers.Authorization == "Basic b3BzOnNlY3JldA==")));
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.Forbidden, await GetStatus(http, ("From", "10.1.2.3")));
        Assert.Equal(
            HttpStatusCode.OK, await GetStatus(
                http, ("From", "10.1.2.3"), ("Authorization", "Basic b3BzOnNlY3JldA==")));
    }

    [Fact]
    public async Task Open_dashboard_stream_does_not_block_shutdown()
    {
        await using var app = await Start(page => { });
        using var http = Client(app);
        using var reader = new StreamReader(await http.GetStreamAsync("flood/api/page"));
        Assert.Equal("event: history", await reader.ReadLineAsync());
        await app.StopAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Admin_socket_answers_until_the_application_stops()
    {
        var existingSockets = AdminSocketPaths.All;
        await using var app = await Start(page => { });
        await Eventually.HoldsAsync(async () => await NameAtNewSocket() == "shown", "the admin socket answers");
        await app.StopAsync();
        await Eventually.HoldsAsync(async () => await NameAtNewSocket() is null, "the admin socket is removed");

        async Task<string?> NameAtNewSocket()
        {
            foreach (var socketPath in AdminSocketPaths.All.Except(existingSockets))
            {
                try
                {
                    using var socket = await AdminSocketPaths.ConnectAsync(socketPath);
                    await using var stream = new System.Net.Sockets.NetworkStream(socket!);
                    await stream.WriteAsync("node\n"u8.ToArray());
                    using var about = await JsonDocument.ParseAsync(stream);
                    if (about.RootElement.GetProperty("name").GetString() == "shown") return "shown";
                }
                catch (Exception e) when (e is System.Net.Sockets.SocketException or IOException or JsonException)
                {
                    // The socket belongs to another test, which is shutting down.
                }
            }
            return null;
        }
    }

    private static async Task<WebApplication> Start(
        Action<IEndpointConventionBuilder> configure, string environment = "Development")
    {
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = environment })
            .OnLoopback();
        builder.Services.AddAuthentication("none").AddScheme<AuthenticationSchemeOptions,
            AnonymousAuthenticationHandler>("none", null);
        builder.Services.AddAuthorization();
        builder.Services.AddAkka("hosted", akka => akka
            .AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend)
            .WithFlood(flood => flood.Configure = settings => settings with { NodeName = "shown" }));
        builder.Services.AddFlood();
        var app = builder.Build();
        app.Use((context, next) =>
        {
            if (IPAddress.TryParse(context.Request.Headers.From, out var from))
                context.Connection.RemoteIpAddress = from;
            return next(context);
        });
        configure(app.MapFlood("/flood"));
        await app.StartAsync();
        return app;
    }

    private static HttpClient Client(WebApplication app) =>
        new(new HttpClientHandler { AllowAutoRedirect = false }) { BaseAddress = new Uri(app.Urls.Single()) };

    private static async Task<HttpStatusCode> GetStatus(HttpClient http, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "flood/api/stats");
        foreach (var (name, value) in headers) request.Headers.TryAddWithoutValidation(name, value);
        using var answer = await http.SendAsync(request);
        return answer.StatusCode;
    }
}
