using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Akka.Hosting;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <c>MapFlood</c> together with an application's own middleware, policies and limits.</summary>
public sealed class MapFloodApplicationTests
{
    /// <summary>The body limit that follows from the message size in <see cref="Start"/>.</summary>
    private const int BodyLimit = (6 * 65_536) + 4096;

    [Fact]
    public async Task Fallback_policy_decides_who_sees_the_dashboard()
    {
        await using var app = await Start(app => app.MapFlood("/flood"), RequireOperator);
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.Forbidden, await Status(http, "flood/api/node"));
        http.DefaultRequestHeaders.Add("User", "operator");
        Assert.Equal(HttpStatusCode.OK, await Status(http, "flood/api/node"));
    }

    [Fact]
    public async Task Fallback_policy_is_enforced_without_the_authorization_middleware()
    {
        await using var app = await Start(
            app =>
            {
                // A branch of the pipeline gets none of the middleware that WebApplication adds to the main pipeline.
                app.UseWhen(context => context.Request.Path.StartsWithSegments("/flood"), branch =>
                    branch.UseRouting().UseEndpoints(routes => routes.MapFlood("/flood")));
                app.UseAuthorization();
            },
            RequireOperator);
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.Forbidden, await Status(http, "flood/api/node"));
        http.DefaultRequestHeaders.Add("User", "operator");
        Assert.Equal(HttpStatusCode.OK, await Status(http, "flood/api/node"));
    }

    [Fact]
    public async Task Metrics_contain_only_the_mapped_flood()
    {
        // Metrics are process-wide. Start a second application with floods of the same names, whose metrics must not
        // appear.
        await using var neighbour = await Start(app => { });
        await using var app = await Start(app =>
        {
            app.MapFlood("/open").AllowAnonymous();
            app.MapFlood("/prices", options => options.Name = "prices").AllowAnonymous();
        });
        using var http = Client(app);
        var address = TestHostHelpers.AddressOf(app);
        await AssertOnly("open/metrics", $"{{flood_name=\"flood\",flood_node=\"{address}\"");
        await AssertOnly(
            "prices/metrics", $"{{flood_name=\"flood-prices\",flood_node=\"{address}/system/flood-prices\"");

        async Task AssertOnly(string path, string labels)
        {
            var text = "";
            await Eventually.HoldsAsync(
                async () => (text = await http.GetStringAsync(path)).Contains("flood_info{", StringComparison.Ordinal),
                "the flood reports its metrics");
            Assert.All(
                text.Split('\n').Where(line => line.StartsWith("flood_", StringComparison.Ordinal)),
                line => Assert.Contains(labels, line, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Metrics_of_a_named_flood_without_a_node_name_include_its_nodes_and_groups()
    {
        using var folder = new TempFolder();
        await using (var app = await Start(
            app => app.MapFlood("/prices", options => options.Name = "prices").AllowAnonymous(),
            pricesStore: folder.PathOf("prices.db")))
        {
            await using var job = await app.Services.GetRequiredKeyedService<Flood>("prices")
                .RunSingletonAsync("job", run => Task.Delay(Timeout.Infinite, run.Cancellation));
            using var http = Client(app);
            foreach (var series in new[] { "flood_nodes{", "flood_group_calls_total{" })
                await Eventually.HoldsAsync(
                    async () => (await http.GetStringAsync("prices/metrics")).Contains(series),
                    $"{series} is exported");
            // These series name the node by its host and port alone, in every release.
            Assert.Matches(
                @"flood_nodes\{.*flood_node=""[^/""]+""", await http.GetStringAsync("prices/metrics"));
            await app.StopAsync();
        }
    }

    [Fact]
    public async Task Body_above_the_limit_gets_413_whether_or_not_it_declares_its_length()
    {
        await using var app = await Start(app => app.MapFlood("/flood").AllowAnonymous());
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.OK, (await Post(http, Padded(BodyLimit))).Status);
        Assert.Equal(HttpStatusCode.OK, (await Post(http, Padded(BodyLimit), isChunked: true)).Status);
        foreach (var (size, isChunked) in
            new[] { (BodyLimit + 1, false), (BodyLimit + 1, true), (1 << 20, false), (20 << 20, false) })
        {
            var (status, reason) = await Post(http, Padded(size), isChunked);
            Assert.Equal((size, HttpStatusCode.RequestEntityTooLarge), (size, status));
            Assert.Contains($"{BodyLimit} bytes", reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Request_body_of_exactly_BodyBytes_is_accepted_and_one_byte_more_gets_413()
    {
        await using var app = await Start(
            app => app.MapFlood("/flood", options => options.BodyBytes = 100_000).AllowAnonymous());
        using var http = Client(app);
        Assert.Equal(HttpStatusCode.OK, (await Post(http, Padded(100_000))).Status);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await Post(http, Padded(100_001))).Status);
    }

    [Fact]
    public async Task Lower_body_limit_of_the_server_is_named_as_the_cause()
    {
        await using var app = await Start(
            app => app.MapFlood("/flood").AllowAnonymous(),
            builder => builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MaxRequestBodySize = 1000));
        using var http = Client(app);
        var (status, reason) = await Post(http, Padded(2000));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, status);
        Assert.Contains("1000 bytes (MaxRequestBodySize)", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Errors_name_the_options_of_MapFlood_and_no_setting_of_the_CLI()
    {
        await using var app = await Start(
            app => app.MapFlood("/flood", options => options.MaxFollowers = 0).AllowAnonymous());
        using var http = Client(app);
        using var stream = await http.GetAsync("flood/api/page");
        var tooMany = await stream.Content.ReadAsStringAsync();
        var tooLarge = (await Post(http, Padded(BodyLimit + 1))).Reason;
        http.DefaultRequestHeaders.Add("Origin", "http://flood.test");
        var crossSite = (await Post(http, Padded(20))).Reason;

        Assert.Contains("FloodPageOptions.MaxFollowers", tooMany, StringComparison.Ordinal);
        Assert.Contains("FloodPageOptions.BodyBytes", tooLarge, StringComparison.Ordinal);
        Assert.Contains("proxy_set_header Host $http_host", crossSite, StringComparison.Ordinal);
        Assert.DoesNotContain("flood-http", tooMany + tooLarge + crossSite, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dashboard_at_the_root_of_a_path_base_redirects_within_the_path_base()
    {
        await using var app = await Start(app =>
        {
            app.UsePathBase("/tools/flood").UseRouting().UseAuthorization();
            app.MapFlood("/").AllowAnonymous();
        });
        using var http = Client(app);
        using var response = await http.GetAsync("tools/flood");
        var target = new Uri(response.RequestMessage!.RequestUri!, response.Headers.Location!);
        Assert.Equal("/tools/flood/", target.AbsolutePath);
        Assert.Contains("<title>flood</title>", await http.GetStringAsync(target), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Posting_an_invalid_body_returns_400_with_the_specific_cause()
    {
        await using var app = await Start(app => app.MapFlood("/flood").AllowAnonymous());
        using var http = Client(app);
        (string Body, string Cause)[] cases =
        [
            ("""{"text": "a",}""", "line 1, byte 14: JSON does not allow a trailing comma"),
            ("""{"json": [1, ]}""", "line 1, byte 14: JSON does not allow a trailing comma"),
            ("{\n  // why\n  \"text\": \"a\"}", "line 2, byte 3: JSON does not allow comments"),
            ("""{"json": NaN}""", "line 1, byte 10: JSON has no NaN or Infinity"),
            ("""{"json": -Infinity}""", "JSON has no NaN or Infinity"),
            ("""{"text": "a"} x""", "line 1, byte 15: 'x' is invalid after a single JSON value"),
            ($$"""{"json": {{new string('[', 2000)}}}""", "flood.json.max-depth"),
            ("""{"text": "\ud800"}""", "unpaired surrogate"),
            ("""{"text": 1}""", "\"text\" must be a string"),
            ("""{"topic": 7, "text": "a"}""", "\"topic\" must be a string"),
            ("""{"key": "k", "text": "a"}""", "a key requires a topic"),
            ("[]", "not a JSON object"),
            ("", "is empty"),
        ];
        foreach (var (body, cause) in cases)
        {
            var (status, reason) = await Post(http, body);
            Assert.Equal((body, HttpStatusCode.BadRequest), (body, status));
            Assert.Contains(cause, reason, StringComparison.Ordinal);
        }
    }

    private static void RequireOperator(WebApplicationBuilder builder) =>
        builder.Services.AddAuthorizationBuilder().SetFallbackPolicy(new AuthorizationPolicyBuilder()
            .RequireAssertion(asked => ((HttpContext)asked.Resource!).Request.Headers["User"] == "operator").Build());

    /// <summary>Returns a valid body of exactly this many bytes, whose message is small.</summary>
    private static string Padded(int size) => """{"text": "a"}""".PadRight(size);

    private static async Task<WebApplication> Start(
        Action<WebApplication> map, Action<WebApplicationBuilder>? configure = null, string? pricesStore = null)
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = "Production" })
            .OnLoopback();
        builder.Services.AddAuthentication("none")
            .AddScheme<AuthenticationSchemeOptions, AnonymousAuthenticationHandler>("none", null);
        builder.Services.AddAuthorization();
        builder.Services.AddAkka("hosted", akka => akka
            .AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend)
            .WithFlood(flood =>
            {
                flood.AdminSocket = false;
                flood.Configure = settings => settings with { MaxMessageSize = 65_536 };
            })
            .WithFlood<MapFloodApplicationTests>(flood =>
            {
                (flood.Name, flood.AdminSocket) = ("prices", false);
                if (pricesStore is not null)
                    flood.Configure = s => s with { StorePath = pricesStore, MessageId = MessageIdMode.Sequence };
            }));
        builder.Services.AddFlood().AddFlood("prices");
        configure?.Invoke(builder);
        var app = builder.Build();
        map(app);
        await app.StartAsync();
        return app;
    }

    private static HttpClient Client(WebApplication app) =>
        new(new SocketsHttpHandler { AllowAutoRedirect = false, Expect100ContinueTimeout = Eventually.DefaultTimeout })
        {
            BaseAddress = new Uri(app.Urls.Single()),
        };

    private static async Task<HttpStatusCode> Status(HttpClient http, string path)
    {
        using var response = await http.GetAsync(path);
        return response.StatusCode;
    }

    private static async Task<(HttpStatusCode Status, string Reason)> Post(
        HttpClient http, string body, bool isChunked = false)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "flood/api/messages")
        {
            Content = new StringContent(body, Encoding.UTF8, "application/json"),
        };
        request.Headers.TransferEncodingChunked = isChunked;
        // Otherwise an early rejection races with the upload, as the server closes the connection.
        request.Headers.ExpectContinue = body.Length > 1024;
        using var response = await http.SendAsync(request);
        var json = await response.Content.ReadFromJsonAsync<JsonElement>();
        return (response.StatusCode, json.TryGetProperty("reason", out var reason) ? reason.GetString()! : "");
    }
}
