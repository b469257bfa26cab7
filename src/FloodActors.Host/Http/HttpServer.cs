using System.Net;
using System.Net.Sockets;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.Host.Http;

/// <summary>
/// Serves the node's dashboard, metrics, health endpoints and API.
/// <para>
/// There is no authentication, so the server should listen on a loopback address: any client that reaches it can read
/// and append messages. The Host header must name this host, which blocks DNS rebinding. Requests that change state
/// must be JSON, which blocks cross-site request forgery.
/// </para>
/// </summary>
internal sealed class HttpServer : IAsyncDisposable
{
    /// <summary>The bytes that a connection buffers in each direction before backpressure applies.</summary>
    private const int ConnectionBufferBytes = 64 << 10;

    private readonly WebApplication _app;
    private readonly NodeHttpEndpoints _page;

    private HttpServer(WebApplication app, NodeHttpEndpoints page, string url) => (_app, _page, Url) = (app, page, url);

    public string Url { get; }

    /// <exception cref="HostException">The port is in use, or the address is not local.</exception>
    public static async Task<HttpServer> Start(NodeActorSystem node, HostPort at, HttpSettings settings)
    {
        var address = await Resolve(at);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.Limits.MaxRequestBodySize = settings.Page.MaxBodyBytes(node.Flood.Settings);
            options.Limits.MaxConcurrentConnections = settings.MaxConnections;
            // Shrink Kestrel's buffers. By default each connection buffers 1 MiB of a request, which
            // flood-http.body-bytes does not count.
            options.Limits.MaxRequestBufferSize = ConnectionBufferBytes;
            options.Limits.MaxResponseBufferSize = ConnectionBufferBytes;
            options.Listen(address, at.Port);
        });
        builder.Services.AddRoutingCore();
        builder.Logging.ClearProviders();
        var app = builder.Build();
        var names = new HostHeaderAllowList([at.Host, HostOf(node.Address), .. settings.PublicHosts]);
        var page = new NodeHttpEndpoints(node.Profile, settings.Page, names, app.Lifetime.ApplicationStopping);
        // Create the metrics now, so that histograms record from the node's start.
        _ = page.Metrics;
        Map(app, page, new HealthEndpoints(node), names);
        try
        {
            await app.StartAsync();
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await page.DisposeAsync();
            throw HostException.Usage($"--http: cannot listen on {at}: {(e.InnerException ?? e).Message}", e);
        }
        var bound = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses;
        node.WarnIfOutsideTls("HTTP", new IPEndPoint(address, new Uri(bound.First()).Port));
        return new HttpServer(app, page, bound.First());
    }

    public async ValueTask DisposeAsync()
    {
        // Bound the shutdown, because a client may be reading slowly.
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _app.StopAsync(timeout.Token);
        await _app.DisposeAsync();
        await _page.DisposeAsync();
    }

    private static void Map(
        WebApplication app, NodeHttpEndpoints page, HealthEndpoints health, HostHeaderAllowList names)
    {
        app.Use(async (context, next) =>
        {
            if (!await names.AllowsAsync(context.Request))
            {
                await HttpResponses.Plain(
                    context,
                    StatusCodes.Status421MisdirectedRequest,
                    $"The host name '{context.Request.Host.Host}' is not allowed. If clients reach the node under "
                        + $"this name, for example through a proxy, add it to flood-http.public-hosts.");
                return;
            }
            NodeHttpEndpoints.AddSecurityHeaders(context.Response);
            await next(context);
        });
        app.MapMethods("/healthz", [HttpMethods.Get, HttpMethods.Head], health.Health);
        app.MapMethods("/readyz", [HttpMethods.Get, HttpMethods.Head], health.Ready);
        NodeHttpEndpoints.Map(app, () => page, (_, answer) => answer());
    }

    /// <exception cref="HostException">The host name is not known.</exception>
    private static async Task<IPAddress> Resolve(HostPort at)
    {
        if (IPAddress.TryParse(AdvertisedAddressSelector.WithoutIPv6(at.Host) ?? at.Host, out var address))
            return address;
        try
        {
            var all = await Dns.GetHostAddressesAsync(at.Host);
            return all.FirstOrDefault(a => a.AddressFamily == AddressFamily.InterNetwork) ?? all[0];
        }
        catch (SocketException e)
        {
            throw HostException.Usage($"--http: the host name '{at.Host}' is not known.", e);
        }
    }

    private static string HostOf(string address) => address[..address.LastIndexOf(':')];
}
