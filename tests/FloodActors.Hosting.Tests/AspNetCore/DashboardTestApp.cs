using System.Net.Http.Json;
using System.Text.Json;
using Akka.Hosting;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>An application with a store, whose dashboard admits only requests with the operator's header.</summary>
internal sealed class DashboardTestApp : IAsyncDisposable
{
    private readonly TempFolder _folder = new();

    private DashboardTestApp(
        string name, bool hasStore, MessageIdMode ids, Action<FloodPageOptions>? configure, FloodCallbacks? callbacks)
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddAuthentication("none")
            .AddScheme<AuthenticationSchemeOptions, AnonymousAuthenticationHandler>("none", null);
        builder.Services.AddAuthorization().AddHealthChecks();
        builder.Services.AddAkka("hosted", akka => akka
            .AddHocon(TestHostHelpers.Remote + "\nflood.peer-timeout = 2 m", HoconAddMode.Prepend)
            .WithFlood(flood => (flood.Callbacks, flood.Configure) = (callbacks, settings => settings with
            {
                NodeName = name,
                Trace = true,
                MessageId = ids,
                StorePath = hasStore ? _folder.PathOf("flood.db") : "",
            })));
        builder.Services.AddFlood();
        App = builder.Build();
        App.MapFlood("/flood", configure).RequireAuthorization(policy => policy.RequireAssertion(
            asked => ((HttpContext)asked.Resource!).Request.Headers.ContainsKey("Operator")));
    }

    public WebApplication App { get; }

    public Flood Flood => App.Services.GetRequiredService<Flood>();

    /// <summary>The operator's client, whose base address is the API.</summary>
    public HttpClient Http { get; } = new() { DefaultRequestHeaders = { { "Operator", "yes" } } };

    public static async Task<DashboardTestApp> StartAsync(
        string name = "north", bool hasStore = true, MessageIdMode ids = MessageIdMode.Sequence,
        Action<FloodPageOptions>? configure = null, FloodCallbacks? callbacks = null)
    {
        var node = new DashboardTestApp(name, hasStore, ids, configure, callbacks);
        await node.App.StartAsync();
        node.Http.BaseAddress = new Uri($"{node.App.Urls.Single()}/flood/api/");
        return node;
    }

    /// <summary>Returns the array <paramref name="field"/> of a route's response.</summary>
    public async Task<List<JsonElement>> ListAsync(string route, string field) =>
        [.. (await Http.GetFromJsonAsync<JsonElement>(route)).GetProperty(field).EnumerateArray()];

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await App.StopAsync();
        await App.DisposeAsync();
        _folder.Dispose();
    }
}
