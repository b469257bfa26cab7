using Akka.Actor;
using Akka.Configuration;
using FloodActors.Remoting;

namespace FloodActors;

/// <summary>
/// Configuration that protects Akka.Remote's port against untrusted remote systems. docs/reference/threat-model.md
/// describes the attack that each setting prevents.
/// </summary>
/// <example><code>
/// var system = ActorSystem.Create("flood", FloodHardening.Config().WithFallback(config));
/// </code></example>
public static class FloodHardening
{
    /// <summary>
    /// Returns a configuration under which the system's port accepts only link messages. It includes
    /// <see cref="FloodRemoting.Config"/>. Apply it when creating the system, with precedence over the application's
    /// configuration. Do not use it in a cluster or with other remotely accessed actors, whose messages would all be
    /// dropped.
    /// </summary>
    /// <param name="floods">The names of the system's floods; empty for the default flood.</param>
    public static Config Config(params string[] floods)
    {
        ArgumentNullException.ThrowIfNull(floods);
        var config = ConfigurationFactory.FromResource("FloodActors.hardened.conf", typeof(FloodHardening).Assembly);
        if (floods.Length == 0) return config;
        var paths = string.Join(", ", floods.Select(name => $"\"{PathOf(name)}\""));
        return ConfigurationFactory.ParseString($"akka.remote.trusted-selection-paths = [{paths}]")
            .WithFallback(config);
    }

    /// <summary>
    /// Throws if hardening settings are enabled but the system does not use the flood's transport. Other transports
    /// ignore these settings, which would leave the node silently unprotected.
    /// </summary>
    /// <exception cref="FloodConfigurationException">
    /// A hardening setting is enabled and another transport is in use.
    /// </exception>
    internal static void ThrowIfGuardsAreIneffective(ExtendedActorSystem system)
    {
        const string Section = "akka.remote.dot-netty.tcp";
        if (system.Provider.DefaultAddress.HasLocalScope || TransportFastPath.Of(system).HasTransport) return;
        foreach (var guard in new[] { "check-messages", "only-dialled" })
        {
            if (!system.Settings.Config.GetBoolean($"{Section}.flood.{guard}", false)) continue;
            throw new FloodConfigurationException(
                $"{Section}.flood.{guard} = on has no effect: this system does not use the FloodActors transport. "
                + $"Set akka.remote.enabled-transports to [\"{Section}\"] and {Section}.transport-class to the value "
                + "in FloodHardening.Config(), or disable hardening.");
        }
    }

    /// <summary>True if the system is hardened, or runs Akka.Remote in untrusted mode.</summary>
    internal static bool DistrustsPeers(ActorSystem system) =>
        system.Settings.Config.GetBoolean("akka.remote.untrusted-mode", false)
        || system.Settings.Config.GetBoolean("akka.remote.dot-netty.tcp.flood.check-messages", false);

    private static string PathOf(string flood) =>
        flood == Flood.DefaultName ? Flood.DefaultPath : $"{Flood.DefaultPath}-{flood}";
}
