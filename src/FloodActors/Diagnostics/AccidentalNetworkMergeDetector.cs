using Akka.Event;
using FloodActors.Nodes;
using FloodActors.Peers;

namespace FloodActors.Diagnostics;

/// <summary>
/// Logs a warning when a new link may have merged two separate floods, for example when a staging node is given a
/// production address. Called on the node's actor.
/// <para>
/// Nodes with different <c>flood.label</c> values refuse to link, so this matters only when a node has no label.
/// </para>
/// </summary>
/// <remarks>
/// Labels are used as evidence where they exist. Otherwise a merge is suspected when an unknown peer sends only
/// messages that were published by unknown nodes. A healed partition or a restart does not look like this, because the
/// node names are already known. A node that has just started can also join two floods, for example a staging node that
/// reuses a production address. In that case each of its two peers sends old messages that the other peer lacks.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="log">The log for the warnings.</param>
/// <param name="startMs">
/// The length of the node's start-up period in milliseconds. During this period only messages older than that count as
/// evidence of a merge, because nodes that start together connect in any order.
/// </param>
internal sealed class AccidentalNetworkMergeDetector(Node node, ILoggingAdapter log, long startMs = 60_000)
{
    /// <summary>
    /// The maximum number of node names to remember. In a larger network, merges are no longer detected from unknown
    /// node names.
    /// </summary>
    private const int MaxKnownNames = 1000;

    /// <summary>
    /// The approximate number of log messages that each check samples. The same number also limits how many peers are
    /// named in warnings.
    /// </summary>
    private const int MaxSamples = 100;

    private readonly List<NewlyConnectedPeer> _newcomers = [];
    private readonly HashSet<string> _known = []; // names of the known publishing nodes and peers
    private readonly HashSet<string> _warnedPeers = []; // peers already named in a warning
    private long _knownSince = long.MaxValue;
    private long _lastCheckMs = -1;
    private long _next;
    private bool _joinsTwo;
    private bool _knowsOldMessage;
    private bool _knowsRelayingPeer;

    private string Label => node.Settings.Label;

    private long Now => node.At.Now;

    /// <summary>
    /// Looks for signs that two separate networks have merged, in the peer connections and messages that are new since
    /// the last check.
    /// </summary>
    public void Check()
    {
        foreach (var peer in node.State.Peers)
        {
            if (peer.Link is not { Node: { } other, IsUp: true } link || peer.IsStream) continue;
            if (link.UpAt < _lastCheckMs || link.UpAt >= Now) continue;
            _newcomers.Add(new NewlyConnectedPeer(link, peer.Slot, []));
            CheckLabel(peer, other.Label);
        }
        _lastCheckMs = Now;
        SampleOrigins();
        if (_newcomers.Count > 0) _newcomers.RemoveAll(newcomer => !newcomer.Link.IsUp || TryEvaluate(newcomer));
    }

    private void CheckLabel(Peer peer, string label)
    {
        if (Label.Length > 0)
        {
            if (label.Length > 0 || NodeDiagnostics.IsTransientPeer(peer.Id) || !ShouldWarnAbout(peer)) return;
            log.Warning(
                "{Peer} has no flood.label, so it can join the flood '{Label}' with any other. Set flood.label = "
                    + "{Value} on that node, or a different label if it belongs to another flood",
                peer.Id, Label, Label);
        }
        else if (!_joinsTwo && label.Length > 0 && OtherThan(label) is { } other)
        {
            _joinsTwo = true;
            log.Warning(
                "This node has no flood.label, and joins two floods: '{OtherLabel}', by its link with "
                    + "{OtherPeer}, and '{Label}', with {Peer}. Set flood.label to the flood that this node belongs to",
                other.Link!.Node!.Label, other.Id, label, peer.Id);
        }
    }

    private Peer? OtherThan(string label) => node.State.Peers.Find(
        peer => peer.Link?.Node?.Label is { Length: > 0 } its && its != label);

    /// <summary>
    /// Samples new log messages and records which nodes published them. If a new peer sent the message, the publisher
    /// is recorded for that peer; otherwise it is added to the known names.
    /// </summary>
    private void SampleOrigins()
    {
        var messages = node.State.Log;
        var from = Math.Max(_next, messages.First);
        var step = Math.Max(1, (messages.Next - from) / MaxSamples);
        for (var position = from; position < messages.Next; position += step)
        {
            var carrier = messages.MetadataOf(position).FirstSender;
            var author = messages[position].Author.Name;
            if (_newcomers.Find(newcomer => newcomer.Slot == carrier) is { } sender)
            {
                sender.Authors.Add(author);
                sender.HasOldMessage |= IsOld(messages[position]);
            }
            else
            {
                Remember(author);
            }
        }
        _next = messages.Next;
    }

    /// <summary>
    /// Warns if a new peer seems to belong to a separate network. Returns false, without deciding, while this node is
    /// still receiving the peer's existing messages.
    /// </summary>
    private bool TryEvaluate(NewlyConnectedPeer newcomer)
    {
        var peer = newcomer.Link.Peer!;
        if (!peer.InitialSync.IsDone) return false;
        if (IsOfAnotherFlood(newcomer) && ShouldWarnAbout(peer))
        {
            log.Warning(
                "{Peer} has brought messages from a previously unknown flood, so the two floods have merged. If they "
                    + "should be separate, disconnect the peer and give each flood its own flood.label",
                peer.Id);
        }
        Remember(newcomer.Name);
        foreach (var author in newcomer.Authors) Remember(author);
        _knowsOldMessage |= newcomer.HasOldMessage;
        _knowsRelayingPeer |= newcomer.IsRelaying;
        return true;
    }

    /// <summary>
    /// True if the message's age exceeds the length of a node's start-up period. A message without a timestamp counts
    /// as old, because nodes timestamp every message that they publish while starting.
    /// </summary>
    private bool IsOld(FloodMessage message) =>
        MessageHeader.AppendedAt(message.Header) is not { } appended
        || node.At.WallTicks - appended >= startMs * TimeSpan.TicksPerMillisecond;

    private bool IsOfAnotherFlood(NewlyConnectedPeer newcomer)
    {
        var hasEvidence = Now - _knownSince >= startMs
            ? newcomer.IsRelaying
            : _knowsOldMessage && newcomer.HasOldMessage && (newcomer.IsRelaying || _knowsRelayingPeer);
        return hasEvidence && _known.Count < MaxKnownNames
            && !_known.Contains(newcomer.Name) && !_known.Overlaps(newcomer.Authors)
            && !SharesEarlierMessage(newcomer.Link.Peer!) && !SharesHistoryOfOthers(newcomer);
    }

    /// <summary>
    /// True if the new peer has most of the messages that this node received from other peers, which shows that those
    /// peers are in the same flood. This handles links that came up at the same time.
    /// <para>
    /// A majority of the sample is required, because a few messages may already have reached the peer through the new
    /// link.
    /// </para>
    /// </summary>
    private bool SharesHistoryOfOthers(NewlyConnectedPeer newcomer)
    {
        var messages = node.State.Log;
        var step = Math.Max(1, (messages.Next - messages.First) / MaxSamples);
        var balance = 0;
        for (var position = messages.First; position < messages.Next; position += step)
        {
            if (messages[position].IsOwn || messages.MetadataOf(position).FirstSender == newcomer.Slot) continue;
            balance += messages.IsKnown(position, newcomer.Slot) ? 1 : -1;
        }
        return balance > 0;
    }

    /// <summary>True if the peer is known to have a message that this node had before the link came up.</summary>
    private bool SharesEarlierMessage(Peer peer)
    {
        var messages = node.State.Log;
        var end = Math.Min(peer.JoinPosition, messages.Next);
        for (var position = Math.Max(messages.First, end - MaxSamples); position < end; position++)
            if (messages.IsKnown(position, peer.Slot)) return true;
        return false;
    }

    private void Remember(string name)
    {
        if (name == node.Name || _known.Count >= MaxKnownNames) return;
        if (_known.Add(name) && _known.Count == 1) _knownSince = Now;
    }

    private bool ShouldWarnAbout(Peer peer) => _warnedPeers.Count < MaxSamples && _warnedPeers.Add(peer.Id);

    /// <summary>A newly connected peer that has not yet been checked for belonging to a separate network.</summary>
    /// <param name="Link">The link to the peer.</param>
    /// <param name="Slot">The peer's index, which each log entry records to identify its sender.</param>
    /// <param name="Authors">The names of the nodes that published the messages that the peer has sent.</param>
    private sealed record NewlyConnectedPeer(Link Link, int Slot, HashSet<string> Authors)
    {
        public string Name => Link.Node!.NodeName;

        /// <summary>
        /// True if the peer has forwarded messages from other nodes. A peer that sends only its own messages is a
        /// single node, not another flood.
        /// </summary>
        public bool IsRelaying => Authors.Any(author => author != Name);

        public bool HasOldMessage { get; set; }
    }
}
