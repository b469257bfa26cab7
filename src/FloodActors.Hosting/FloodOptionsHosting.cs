using System.Diagnostics.CodeAnalysis;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

/// <summary>
/// Adds floods whose options come from <c>IOptions</c>, so that libraries and tests can change them, for example with
/// <c>PostConfigure</c>.
/// </summary>
/// <example><code>
/// services.AddOptions&lt;FloodHostingOptions&gt;().Configure&lt;IConfiguration&gt;(
///     (flood, configuration) => flood.Configuration = configuration.GetSection("Flood"));
/// services.AddAkka("flood", (akka, provider) => akka.WithRemoting("0.0.0.0", 4053).WithFlood(provider));
/// </code></example>
public static class FloodOptionsHosting
{
    /// <summary>Adds a flood with the registered <see cref="FloodHostingOptions"/>.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="provider">The service provider that <c>AddAkka</c> passes.</param>
    public static AkkaConfigurationBuilder WithFlood(
        this AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        builder.Add<FloodKey>(Of<FloodHostingOptions>(provider));

    /// <summary>
    /// Adds a flood whose peers are the Akka.Cluster members, with the <see cref="ClusteredFloodHostingOptions"/> that
    /// are registered for dependency injection.
    /// </summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, IServiceProvider)"/>
    public static AkkaConfigurationBuilder WithClusteredFlood(
        this AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        builder.Add<FloodKey>(Of<ClusteredFloodHostingOptions>(provider));

    /// <summary>
    /// Adds a flood that finds its peers through Akka.Discovery, with the <see cref="DiscoveredFloodHostingOptions"/>
    /// that are registered for dependency injection.
    /// </summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, IServiceProvider)"/>
    public static AkkaConfigurationBuilder WithDiscoveredFlood(
        this AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        builder.Add<FloodKey>(Of<DiscoveredFloodHostingOptions>(provider));

    private static T Of<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
        IServiceProvider provider)
        where T : FloodHostingOptions
    {
        var options = provider.GetRequiredService<IOptions<T>>().Value;
        options.HostConfiguration = provider.GetService<IConfiguration>();
        return options;
    }
}
