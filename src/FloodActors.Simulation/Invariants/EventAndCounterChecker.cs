namespace FloodActors.Simulation;

/// <summary>
/// Records the events that nodes raise, and checks that events and counters agree with what happened.
/// </summary>
internal sealed class EventAndCounterChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    private static readonly RejectReason[] Reasons = Enum.GetValues<RejectReason>();

    /// <summary>Records an event and passes it to the checkers that it concerns.</summary>
    public void OnEvent(SimNode node, FloodEvent @event)
    {
        var record = node.Record;
        Oracle.Appends.Sync(node);
        SystemModel.RecordRemovedCursors(node);
        Oracle.Watch?.Invoke(node, @event);
        Oracle.Promptness.CheckAlarm(node, @event);
        Oracle.LossNotices.OnEvent(node, @event);
        switch (@event)
        {
            case PeerConnected connected:
                Oracle.Links.OnConnected(node, connected);
                break;
            case PeerDisconnected disconnected:
                Oracle.Links.OnDisconnected(node, disconnected);
                break;
            case PeerLagged lagged:
                record.SkippedReported += lagged.Skipped - lagged.History;
                Oracle.Durability.CheckLag(node, lagged);
                if (record.ObligationsByPeerId.TryGetValue(lagged.Peer, out var slow)) slow.Reported += lagged.Skipped;
                break;
            case PeerForgotten forgotten:
                record.MissedReported += forgotten.Missed;
                if (record.ObligationsByPeerId.TryGetValue(forgotten.Peer, out var gone))
                    gone.Reported += forgotten.Missed;
                break;
            case MessageNotSent notSent:
                record.NotSentReported++;
                if (!record.ObligationsByPeerId.TryGetValue(notSent.Peer, out var recipient)) break;
                if (!Model.MessagesById.ContainsKey(notSent.Message))
                {
                    recipient.KeysNotSent.Add(notSent.Message);
                    recipient.KeysUnsupported++;
                    break;
                }
                recipient.NotSent.Add(Model.IndexOf(notSent.Message));
                recipient.Peer.Excused.Add(Model.IndexOf(notSent.Message));
                break;
            case MessageRefused refused:
                record.DeclinedReported++;
                if (!Model.MessagesById.TryGetValue(refused.Message, out var message))
                {
                    record.KeysRefused.Add(refused.Message);
                    break;
                }
                // These refusals apply only to this peer's copy. The node may still accept the message from another
                // peer.
                if (refused.Topic is RefusalCategory.PeerQuotaFull or RefusalCategory.HopLimitExceeded)
                {
                    if (record.ObligationsByPeerId.TryGetValue(refused.Peer, out var sender))
                        sender.Refused.Add(message.Index);
                    record.Excused.Add(message.Index);
                    break;
                }
                record.Declined.Add(message.Index);
                if (refused.Reason == RandomlyRejectingValidator.Reason && !record.Rejected.Add(message.Index)
                    && Model.CannotForget(node))
                    Break(Guarantee.Once, $"{node.Name} asked its validator twice about message {message.Index}");
                record.Excused.Add(message.Index);
                break;
            case MessageRejected rejected:
                record.RefusedReported += rejected.Count;
                break;
            case PeerCaughtUp caughtUp:
                // Check this claim only after the node has finished its current mailbox message, because messages of
                // the same batch are not in the log yet.
                record.CaughtUpWith.Add(caughtUp.Peer);
                break;
            case OriginForgotten forgot:
                record.ForgottenOrigins.Add(forgot.Origin);
                break;
            case MessagesGivenUp givenUp:
                record.GivenUpReported += givenUp.Count;
                break;
        }
    }

    public void CheckCounters(SimNode node)
    {
        var (counters, record, state) = (node.Node.State.Counters, node.Record, node.Node.State);
        void CheckCounter(string what, long counted, long actual)
        {
            if (counted != actual)
                Break(Guarantee.NothingSilent, $"{node.Name} counted {counted} {what}, but there were {actual}");
        }

        CheckCounter("skipped messages", counters.Skipped,
            record.SkippedReported + state.Peers.Sum(
                peer => peer.SkipCounts.ToReport - peer.SkipCounts.HistoryToReport));
        CheckCounter("messages that did not reach forgotten peers", counters.Unreachable, record.MissedReported);
        CheckCounter(
            "messages not sent", counters.TooLargeForPeer + counters.UnsuitableForPeer, record.NotSentReported);
        CheckCounter(
            "messages refused from peers", counters.OriginsFull + counters.InvalidFromPeer + counters.RejectedFromPeer
            + counters.KeysFull, record.DeclinedReported);
        CheckCounter("values conflated for subscribers", counters.SparedSubscribers,
            record.Subscribers.Sum(s => s.ConflatedReported + (s.Subscriber?.DirtyKeys?.Conflated ?? 0)));
        CheckCounter("bytes of keys", state.Keys.Bytes, record.Keys
            .Where(key => !key.Key.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal))
            .Sum(key => key.Value.SizeInBytes));
        CheckCounter("bytes of keys, including reserved keys", state.Keys.Bytes + state.Keys.ReservedBytes,
            record.Keys.Values.Sum(key => key.SizeInBytes));
        CheckCounter("messages given up", counters.GivenUp, record.GivenUpReported);
        CheckCounter("dropped messages", counters.Dropped, state.Log.Next - state.Log.Count - record.FirstDropped);
        CheckCounter("appended and delivered messages", counters.Appended + counters.Delivered,
            state.Log.Next - record.Restored);
        CheckCounter("events that subscribers did not get", counters.SubscriberSkipped + counters.EventsLost,
            record.Subscribers.Sum(s => s.LagReported + (s.Subscriber?.Skipped ?? 0)));
        CheckCounter("subscribers", state.Subscribers.Count, node.Subscribers.Count);
        CheckRejectionCounters(node);
    }

    public void CheckRejectionCounters(SimNode node)
    {
        var counted = Reasons.Sum(node.RejectedAppends.Of);
        var left = node.Node.HasEnded
            ? node.Record.Pending.Count(append => append is { IsAwaited: false, Until: null }) : 0;
        if (counted != node.Record.Refused + left)
            Break(Guarantee.NothingSilent,
                $"{node.Name} counted {counted} refused appends, but there were {node.Record.Refused + left}");
    }
}
