using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Discovery;
using FloodActors.Sections;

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
        .AddHocon(LibraryDefaults.Placeholders, HoconAddMode.Append)
        .WithExtension<HostedDefaults>();

    public override HostedDefaults CreateExtension(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(Section().Root.AtKey("flood"));
        // To add this extension, Akka.Hosting prepends a new list, and silently omits the types that it cannot find.
        foreach (var name in system.Settings.Config.Fallback.GetStringList("akka.extensions", []))
            if (!string.IsNullOrWhiteSpace(name) && Type.GetType(name.Trim()) is null)
                system.Log.Error("The type '{Name}' in akka.extensions was not found, so it is not loaded", name);
        return this;
    }
}
