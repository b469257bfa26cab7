using Akka.Actor;
using Akka.Event;
using FloodActors.Sections;

namespace FloodActors;

/// <summary>Handles settings from earlier releases that are obsolete or whose meaning has changed.</summary>
internal static class DeprecatedSettings
{
    public const string AnnounceAbove = "announce-above";

#pragma warning disable CS0618 // This class reads the obsolete setting.
    public static FloodSettings Read(HoconSection section, FloodSettings settings) =>
        section.Has(AnnounceAbove) ? settings with { AnnounceAbove = section.Whole(AnnounceAbove) } : settings;

    /// <summary>Warns if <c>announce-above</c> has a non-default value, and names its replacement.</summary>
    public static void Warn(ActorSystem system, string flood, FloodSettings settings)
    {
        if (settings.AnnounceAbove == new FloodSettings().AnnounceAbove) return;
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "Flood '{Flood}': flood.announce-above has no effect. Set flood.redundancy, the number of redundant "
                + "copies of each message, instead. redundancy = all is equivalent to announce-above = 0",
            flood);
    }
#pragma warning restore CS0618

    /// <summary>
    /// Raises <c>flood.max-peers</c> if more peers than that are configured. Earlier releases accepted such a
    /// configuration, so it must not fail the start.
    /// </summary>
    public static FloodSettings RaiseMaxPeersIfNeeded(ActorSystem system, string flood, FloodSettings settings)
    {
        if (settings is not { MaxPeers: > 0, Peers: { } peers } || peers.Count <= settings.MaxPeers) return settings;
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "Flood '{Flood}': flood.peers lists {Count} addresses, and flood.max-peers is {MaxPeers}. The limit is "
                + "{Limit} now", flood, peers.Count, settings.MaxPeers, peers.Count);
        return settings with { MaxPeers = settings.Peers.Count };
    }
}
