using Akka.Configuration;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Discovery;
using FloodActors.Sections;

namespace FloodActors.Hosting;

/// <summary>
/// Ranks the defaults under <c>flood</c> below all HOCON of the application, by adding them when the actor system is
/// created. In the builder they would override whatever the application appends later, and Akka would discard an
/// appended value that equals its default, although an explicit <c>flood.trace = off</c> has a meaning of its own.
/// </summary>
internal static class HostedDefaults
{
    /// <summary>Returns the section <c>flood</c>, with the default of every setting.</summary>
    public static Config Section() =>
        ClusterFloodExtension.DefaultConfig().WithFallback(DiscoveredFloodExtension.DefaultConfig()).GetConfig("flood");

    /// <summary>Adds a package's defaults. Akka needs the serializers and shutdown phases before it starts.</summary>
    public static void AddTo(AkkaConfigurationBuilder builder, Config defaults)
    {
        builder.AddHocon(defaults.GetValue("akka").AtKey("akka"), HoconAddMode.Append)
            .AddHocon(LibraryDefaults.Placeholder, HoconAddMode.Append);
        if (!builder.Setups.OfType<FallbackConfigSetup>().Any())
            builder.AddSetup(new FallbackConfigSetup(Section().Root.AtKey("flood")));
    }
}
