using Akka.Actor;
using FloodActors.Hosting;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.AspNetCore;

/// <summary>Adds the dashboard, metrics and HTTP API of a flood to an ASP.NET Core application.</summary>
/// <example><code>
/// builder.Services.AddAkka("flood", akka => akka.WithFlood(configuration.GetSection("Flood")));
/// builder.Services.AddFlood();
/// var app = builder.Build();
/// app.MapFlood("/flood").RequireAuthorization("operators");
/// </code></example>
public static class FloodEndpoints
{
    /// <summary>
    /// Maps the dashboard at a path, with <c>metrics</c> and <c>api</c> below that path.
    /// <para>
    /// Add <c>RequireAuthorization</c> or <c>AllowAnonymous</c> to the result, because a user who can see the dashboard
    /// can read all stored messages, publish, edit maps, pause groups, and cancel, retry or discard jobs. If you add
    /// neither, the application's fallback authorization policy applies. If there is no fallback policy, only local
    /// requests in the <c>Development</c> environment are served.
    /// </para>
    /// </summary>
    /// <param name="endpoints">The application.</param>
    /// <param name="path">The dashboard's path.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="InvalidOperationException">
    /// Thrown at the first request if no flood is registered as a service.
    /// </exception>
    public static IEndpointConventionBuilder MapFlood(
        this IEndpointRouteBuilder endpoints, string path = "/flood", Action<FloodPageOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var options = new FloodPageOptions { Names = HttpSettingNames.MapFlood };
        configure?.Invoke(options);
        var services = endpoints.ServiceProvider;
        var life = services.GetService<IHostApplicationLifetime>();
        var stopping = life?.ApplicationStopping ?? CancellationToken.None;
        var page = new Lazy<NodeHttpEndpoints>(() => new NodeHttpEndpoints(
            new LocalNodeDescription(FloodOf(services, options.Name)), options, new HostHeaderAllowList([]), stopping));
        // Create the dashboard at startup, so that its rate charts have history when the first user opens it.
        life?.ApplicationStarted.Register(() => _ = page.Value);
        life?.ApplicationStopped.Register(() =>
        {
            if (page.IsValueCreated) _ = page.Value.DisposeAsync().AsTask();
        });
        var group = endpoints.MapGroup(path);
        NodeHttpEndpoints.Map(group, () => page.Value, LocalOnlyAccessPolicy.Guard);
        return group;
    }

    private static Flood FloodOf(IServiceProvider services, string name)
    {
        var flood = name == Flood.DefaultName
            ? services.GetService<Flood>() : services.GetKeyedService<Flood>(name);
        if (flood is not null) return flood;
        var system = services.GetService<ActorSystem>() ?? throw new InvalidOperationException(
            "MapFlood requires a registered flood. Call AddAkka with WithFlood, and AddFlood.");
        return HostedFloodRegistry.GetOrStart(system, name);
    }
}
