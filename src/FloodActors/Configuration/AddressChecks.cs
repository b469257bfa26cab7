using Akka.Actor;
using Akka.Event;
using FloodActors.Sections;

namespace FloodActors;

/// <summary>Validates addresses at start-up, when an operator is most likely to notice a mistake.</summary>
internal static class AddressChecks
{
    /// <exception cref="FloodConfigurationException">
    /// This node, or a peer or seed in the settings, can never be dialled.
    /// </exception>
    public static void CheckPeers(FloodSettings settings, ExtendedActorSystem system, string actorName)
    {
        if (!system.Provider.DefaultAddress.HasLocalScope) NodeAddressSettings.Check(system.Settings.Config);
        var own = $"{system.Provider.DefaultAddress}/system/{actorName}";
        if (!FloodAddress.TryParse(own, "/", out var self)) return;
        foreach (var peer in settings.Peers.Concat(settings.Seeds))
        {
            if (FloodAddress.TryResolve(peer, self, out _, out var problem)) continue;
            var key = settings.Peers.Contains(peer) ? "peers" : "seeds";
            throw new FloodConfigurationException(
                $"flood.{key}: '{UntrustedTextSanitizer.Escape(peer)}' cannot be dialled: {problem}.");
        }
    }

    /// <summary>
    /// Logs start-up warnings about ambiguous settings, and an advertised wildcard address such as <c>0.0.0.0</c>. No
    /// peer can connect to such an address, because Akka.Remote accepts only messages for the exact advertised address.
    /// </summary>
    public static void WarnAboutOwnAddress(ExtendedActorSystem system, string flood)
    {
        AmbiguousDurationWarnings.Warn(system, flood);
        var own = system.Provider.DefaultAddress;
        if (own.Host?.Trim('[', ']') is not ("0.0.0.0" or "::")) return;
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "Flood '{Flood}': the address of this node is {Host}:{Port}, which no other node can dial. Set "
            + "akka.remote.dot-netty.tcp.public-hostname to the name or address by which the others reach it",
            flood, own.Host, own.Port);
    }
}
