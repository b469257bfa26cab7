using Akka.Actor;
using Akka.Event;

namespace FloodActors.Diagnostics;

/// <summary>
/// Warns if a flood runs in an Akka cluster but has no peers and no way to find any. This usually means that it was not
/// started with ClusterFlood, which links it to the cluster's members. Such a flood looks healthy, but its messages
/// never leave the node.
/// </summary>
internal static class PeerlessClusterNodeWarning
{
    /// <summary>Checks the flood once, after the application and other nodes have had time to connect it.</summary>
    public static void Schedule(ActorSystem system, Flood flood)
    {
        if (system.Settings.ProviderSelectionType is ProviderSelection.Cluster) _ = CheckAsync(system, flood);
    }

    private static async Task CheckAsync(ActorSystem system, Flood flood)
    {
        await Task.WhenAny(Task.Delay(2 * flood.Settings.PeerTimeout), flood.Completion).ConfigureAwait(false);
        try
        {
            if (await flood.Invoke(node => node.Expected.HasPeerSource || node.State.Peers.Count > 0)
                .ConfigureAwait(false))
                return;
        }
        catch (ObjectDisposedException)
        {
            return; // The flood has ended.
        }
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "The flood '{Flood}' has no peers although this actor system is clustered, so its messages and consumer "
                + "groups stay on this node. To link it to the cluster's members, start it with WithClusteredFlood or "
                + "ClusterFlood.Get(system, \"{Name}\") instead of WithFlood or Flood.Get", flood.Name, flood.Name);
    }
}
