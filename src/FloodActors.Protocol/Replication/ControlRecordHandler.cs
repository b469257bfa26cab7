using System.Buffers.Binary;
using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Handles a peer's control records. Most take effect on arrival. An ordered record, such as <c>CaughtUp</c>, takes
/// effect after all earlier records from that peer have been processed.
/// </summary>
internal sealed class ControlRecordHandler(
    MessageRequestResponder wantResponder, PendingMessageTracker pending, BroadcastTrees routes, KeyReplicator keys,
    InitialSyncTracker catchUp, AddressedMessageRelay addressed, CatchUpNegotiator negotiator, GapDetector gaps,
    Subscribers subscribers)
{
    public void Handle(Peer from, in ReceivedRecord record, long now)
    {
        var bytes = record.Body.Span;
        switch (record.Type)
        {
            case RecordType.Want: wantResponder.OnWant(from, bytes); break;
            case RecordType.Gone:
                from.Gaps.GoneReceived += bytes.Length / MessageId.Size;
                pending.OnGone(from, bytes, now);
                break;
            case RecordType.Progress:
                if (VersionVectorProgressRecord.Read(bytes) is { } progress) gaps.OnProgress(from, progress);
                break;
            case RecordType.LastNumber:
                if (VersionVectorProgressRecord.Read(bytes) is { Entries: [var last] }) from.Gaps.InboundLast = last;
                break;
            case RecordType.CatchUpRequest: negotiator.OnRequest(from, bytes); break;
            case RecordType.Prune: routes.OnRouteChange(from, bytes, lazy: true); break;
            case RecordType.Graft: routes.OnRouteChange(from, bytes, lazy: false); break;
            case RecordType.CaughtUp:
                if (bytes.Length > sizeof(long)) keys.OnLost(from, BinaryPrimitives.ReadInt64BigEndian(bytes[1..]));
                catchUp.OnCaughtUp(from, bytes);
                break;
            case RecordType.Unhandled: from.UnhandledIds = bytes.ToArray(); break;
            case RecordType.SubscriberPositions: from.Gaps.SubscriberPositions = bytes.ToArray(); break;
            case RecordType.PreviousPositions when !from.Gaps.HasReturnedPositions:
                from.Gaps.HasReturnedPositions = true;
                subscribers.OnPreviousPositions(bytes.ToArray());
                break;
            case RecordType.Have: keys.OnHave(from, bytes); break;
            case RecordType.ValueRoutes: keys.Router.OnRouteChange(from, bytes); break;
            case RecordType.KeyDigest: keys.OnDigest(from, KeyDigestRecord.Read(bytes)); break;
            case RecordType.Addressed: addressed.Receive(bytes); break;
            case RecordType.AddressedWithDeadline:
                addressed.Receive(bytes[AddressedDeadline.Size..], AddressedDeadline.Read(bytes));
                break;
            case RecordType.Place or RecordType.Mark or RecordType.Sync or RecordType.Synced or RecordType.StoreRules:
                from.Outbox.Durability?.Handle(record);
                break;
        }
    }
}
