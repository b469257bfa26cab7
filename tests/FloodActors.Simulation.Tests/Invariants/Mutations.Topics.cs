namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of per-topic buffers.</summary>
internal static partial class Mutations
{
    /// <summary>A busy topic evicts messages of other topics, as if it had no buffer of its own.</summary>
    public sealed class IgnoresTopicBuffers : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) => settings with { Topics = [] };
    }

    /// <summary>
    /// Sends a lagging peer only the log's newest messages, and omits the older ones that per-topic buffers still hold.
    /// </summary>
    public sealed class OmitsTopicBuffersFromCatchUp : Mutation
    {
        public override void Stepped(SimNode node)
        {
            if (node.Store is not null) return;
            var first = node.Node.State.Log.First;
            foreach (var peer in node.Node.State.Peers)
                if (peer.Cursor.Scanned < first) peer.Cursor.BeginAt(first);
        }
    }
}
