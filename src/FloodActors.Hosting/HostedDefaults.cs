using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Discovery;

namespace FloodActors.Hosting;

/// <summary>
/// Ranks the defaults under <c>flood</c> below all HOCON of the application, by injecting them when the actor system
/// starts. Defaults that are appended to the builder would override whatever the application appends later.
/// </summary>
internal sealed class HostedDefaults : ExtensionIdProvider<HostedDefaults>, IExtension
{
    /// <summary>Returns the section <c>flood</c>, with the default of every setting.</summary>
    public static Config Section() =>
        ClusterFloodExtension.DefaultConfig().WithFallback(DiscoveredFloodExtension.DefaultConfig()).GetConfig("flood");

    /// <summary>Adds a package's defaults. Akka needs the serializers and shutdown phases before it starts.</summary>
    public static void AddTo(AkkaConfigurationBuilder builder, Config defaults) => builder
        .AddHocon(defaults.GetValue("akka").AtKey("akka"), HoconAddMode.Append)
        // A setting such as akka.remote.use-dispatcher may name these, and Akka resolves it before any extension loads.
        .AddHocon("flood.dispatcher {}\nflood.listener-dispatcher {}", HoconAddMode.Append)
        .WithExtension<HostedDefaults>();

    public override HostedDefaults CreateExtension(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(Section().Root.AtKey("flood"));
        return this;
    }
}
