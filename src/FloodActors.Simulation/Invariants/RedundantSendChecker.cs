using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>Checks that nodes send no more copies of a message than the protocol needs.</summary>
internal sealed class RedundantSendChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>Whether the run met the conditions of <see cref="CheckRegionCrossings"/>.</summary>
    public bool HasCheckedRegionCrossings { get; private set; }

    /// <summary>
    /// Checks the records that a node sends over a link: no message goes back to its source or is sent twice.
    /// </summary>
    public void OnSent(SimNode node, Link link, List<LinkRecord> records)
    {
        Oracle.Appends.Sync(node);
        if (node.Node.HasEnded) Break(Guarantee.NothingSilent, $"{node.Name} sent messages after it stopped");
        var obligations = node.Record.Obligations[link.Node!.Incarnation];
        Oracle.Durability.RecordSkips(node, obligations);
        foreach (var record in records)
        {
            if (record.Message is not { } message) continue;
            if (message.HasKey)
            {
                obligations.KeysSent++;
                Oracle.Statistics.RecordValueSent(node.Index, obligations.Peer);
                continue;
            }
            var index = Model.IndexOf(message.Id);
            Oracle.Statistics.RecordSent(index, node.Index, obligations.Peer);
            var isResponse = record.Type == RecordType.Answer;
            var isBack = record.Type == RecordType.Early
                ? message.From == link.Node.NodeName // not in the log yet
                : node.Record.Sources[(int)message.Position] == obligations.Incarnation;
            // Sending a message back is allowed if the peer that supplied it requests it. That peer may have forwarded
            // the message before adding it to its own log, and then discarded it when its own source disconnected.
            if (isBack && !(isResponse && obligations.Peer is ExpectedNodeState peer && peer.SentEarly.Contains(index))
                && !Model.MayHaveForgotten(obligations.Peer, index))
                Break(Guarantee.Cheap,
                    $"{node.Name} sends message {index} back to {link.Node.NodeName}, which sent it");
            var isTwice = record.Type switch
            {
                RecordType.Answer => !obligations.Requested.Add(message.Position),
                RecordType.Early => IsEarlyCopy(node, obligations, index),
                _ => message.Position <= obligations.LastSent || IsEarlyCopy(node, obligations, index),
            };
            // A peer whose deduplication window has expired may request the message again.
            if (isTwice && !Model.MayHaveForgotten(obligations.Peer, index))
                Break(Guarantee.Cheap,
                    $"{node.Name} sends message {index} to {link.Node.NodeName} twice over one link");
            if (record.Type == RecordType.Message) obligations.LastSent = message.Position;
            if (record.Type != RecordType.Early) continue;
            // The node forwarded this message while still buffering it for causal order. Record when the buffering
            // began, because the node remembers the recipients only while it buffers the message.
            obligations.Early[index] = node.Node.State.Pending.EarlySince(message.Id) ?? node.Node.State.Now;
            node.Record.SentEarly.Add(index);
        }
    }

    /// <summary>
    /// Checks that a fault-free run needs no more transmissions than plain flooding. That is 2E-N+1 per message, for E
    /// links and N nodes.
    /// </summary>
    public void CheckTransmissions()
    {
        // Compute the limit. A message may cross each link in both directions, except that a node never sends it back
        // to the neighbour that supplied it.
        var topology = World.Options.Topology;
        var max = (((2L * topology.Links.Count) - topology.Nodes) * Model.Messages.Count) + Model.NewAppendCount;
        if (World.Options.Faults.Count == 0 && World.Options.Uses.Count == 0 && !Model.HasRedeliveries
            && !World.Options.Network.IsFaulty && topology.IsConnected && World.Options.Absent.Count == 0
                // Skip runs in which a link was closed for invalid messages, because its messages in flight are sent
                // again.
                && !Oracle.Statistics.LinkEnds.ContainsKey(LinkEnd.Rejected)
                && Oracle.Statistics.Whole.Payloads > max)
            Break(Guarantee.Cheap,
                $"{Oracle.Statistics.Whole.Payloads} transmissions of {Model.Messages.Count} messages exceed the "
                    + $"limit of {max} (2E-N+1 per message)");
    }

    /// <summary>
    /// Checks that each message enters each region only once, in a full mesh whose broadcast trees have converged. The
    /// limit has slack for extra copies that nodes request in search of a faster path.
    /// </summary>
    public void CheckRegionCrossings()
    {
        var (options, messages) =
            (World.Options, Model.Messages.Count(message => Oracle.Statistics.IsInSecondHalf(message.Index)));
        var nodes = options.Topology.Nodes;
        if (options.Regions == 1 || !Oracle.Promptness.IsFaultFree || Oracle.Promptness.LastLeaveMicros >= 0
            || messages < 50 || options.Settings.Redundancy != 0
            || options.Topology.Links.Count < nodes * (nodes - 1) / 2) return;
        // Skip the check if nodes cannot detect the regions, which requires several times more latency between regions
        // than within them. Also skip short runs, because the broadcast trees need a few seconds of traffic to
        // converge.
        if (options.Network.BetweenRegions < 4 * (options.Network.Latency + options.Network.Jitter)) return;
        var times = options.Appends.Select(append => append.At).Order().ToList();
        if (times[times.Count / 2] - times[times.Count / 4] < TimeSpan.FromSeconds(1)) return;
        HasCheckedRegionCrossings = true;
        var max = messages * (options.Regions - 1 + 0.5);
        if (Oracle.Statistics.SecondHalf.Crossings <= max) return;
        Break(
            Guarantee.Cheap,
            $"{messages} messages crossed between regions {Oracle.Statistics.SecondHalf.Crossings} times; the limit "
                + $"is {max}");
    }

    /// <summary>
    /// Whether the node already forwarded the message to this peer while buffering it for causal order, recently enough
    /// that the node must remember doing so.
    /// </summary>
    private bool IsEarlyCopy(SimNode node, DeliveryObligations obligations, int message) =>
        obligations.Early.TryGetValue(message, out var at) && node.Now - at < PendingMessageTracker.EarlyExpiryMs
            && !Model.MayHaveForgotten(node.Record, message);
}
