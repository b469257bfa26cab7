using System.Buffers.Binary;
using System.Text;
using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Durability;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests;

/// <summary>
/// Drives a node's core state (log, keys, peers and subscribers) directly, with a manual clock and no network.
/// </summary>
internal sealed class NodeStateHarness
{
    private long _now = 1000;

    public NodeStateHarness(
        Func<FloodSettings, FloodSettings>? configure = null, ulong incarnation = 1,
        ForwardingAndKeyConflictPolicy? rule = null,
        string? name = null, RecoveredState? stored = null)
    {
        Settings = (configure ?? (s => s))(new FloodSettings
        {
            MaxMessageSize = 1024,
            MaxLag = 10_000,
            CapacityBytes = 1 << 20,
            SeenMaxCount = 10_000,
            SeenMaxOrigins = 1000,
            SeenMaxIntervals = 100,
            CatchUpWindow = TimeSpan.Zero, // so that tests can evict messages with a small capacity
        });
        var seen = SeenSet.Create(Settings, incarnation, 7, disableExpiry: stored is not null);
        State = new FloodState(
            Logged, Settings, new Origin(incarnation, name ?? $"node {incarnation}", ""), seen, rule, stored: stored);
        Durability = new DurabilityCoordinator(Settings, State, seen, stored);
    }

    public FloodSettings Settings { get; }

    public NodeLogRecorder Logged { get; } = new();

    public FloodState State { get; }

    public DurabilityCoordinator Durability { get; }

    public MonotonicAndWallTime Time =>
        new(_now, 638_000_000_000_000_000 + (_now * TimeSpan.TicksPerMillisecond) + WallShift.Ticks);

    /// <summary>The offset added to this node's wall clock, to simulate clock skew.</summary>
    public TimeSpan WallShift { get; set; }

    public void Advance(TimeSpan by)
    {
        _now += (long)by.TotalMilliseconds;
        State.Tick(Time);
        State.Trim();
    }

    public bool Append(string text)
    {
        var isNew = State.Append(PayloadKind.Text, Encoding.UTF8.GetBytes(text), IdOf(text), Time, out _);
        State.Trim();
        return isNew;
    }

    public void Receive(Peer from, params string[] texts) => Receive(RecordType.Message, from, texts);

    public void Receive(RecordType type, Peer from, params string[] texts)
    {
        var entries = texts.Select(text =>
            new ReceivedRecord(type, IdOf(text), PayloadKind.Text, 1, Encoding.UTF8.GetBytes(text))
            {
                Author = LinkSamples.Author,
            }).ToArray();
        State.Receive(from, Batch(entries), Time);
        State.Trim();
    }

    public void ReceiveControl(Peer from, LinkRecord record) =>
        State.Receive(from, Batch(new ReceivedRecord(record.Type, default, default, 0, record.Control)), Time);

    /// <summary>Builds a batch as if the entries had arrived in one frame.</summary>
    public static ReceivedBatch Batch(params ReceivedRecord[] entries)
    {
        var batch = new ReceivedBatch();
        foreach (var entry in entries)
        {
            ref var added = ref batch.Add();
            added = entry;
            if (added.IsMessage) added.Author ??= LinkSamples.Author;
            if (!added.Header.IsEmpty && !MessageHeader.KeyOf(added.Header.Span).IsEmpty) added.Type = RecordType.Keyed;
            batch.HasControlRecords |= added.Type != RecordType.Message;
        }
        return batch;
    }

    /// <summary>Returns the records that the node sends to a peer that can accept the given number of bytes.</summary>
    public List<LinkRecord> Pull(Peer peer, int demand = 1_000_000)
    {
        peer.DemandBytes = demand;
        var records = new List<LinkRecord>();
        State.Pull(peer, records);
        return records;
    }

    /// <summary>Makes the peer request every id that is announced to it.</summary>
    public void WantAll(Peer peer)
    {
        foreach (var record in Pull(peer)) Want(peer, record);
    }

    /// <summary>Makes the peer request all ids in a record.</summary>
    public void Want(Peer peer, in LinkRecord announcement) =>
        ReceiveControl(peer, new LinkRecord(RecordType.Want, null, AnnouncedIds(announcement).SelectMany(id =>
        {
            var bytes = new byte[MessageId.Size];
            id.WriteTo(bytes);
            return bytes;
        }).ToArray()));

    /// <summary>
    /// Makes the peer ask for only the ids, not the payloads, of one publisher's messages (Plumtree's prune).
    /// </summary>
    public void Prune(Peer peer, ulong origin)
    {
        var bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, origin);
        ReceiveControl(peer, new LinkRecord(RecordType.Prune, null, bytes));
    }

    /// <summary>Returns the ids announced in a record.</summary>
    public static IEnumerable<MessageId> AnnouncedIds(LinkRecord record)
    {
        var entry = new ReceivedRecord(record.Type, default, default, 0, record.Control);
        return Enumerable.Range(0, entry.IdCount).Select(i => entry.IdAt(i, out _));
    }

    /// <summary>Builds a record that announces the ids of the given texts.</summary>
    public static LinkRecord Ids(RecordType type, params string[] texts) => new(
        type, null, texts.SelectMany(text =>
        {
            var bytes = new byte[LinkRecord.AnnouncementSize];
            IdOf(text).WriteTo(bytes);
            bytes[MessageId.Size] = 10;
            return bytes;
        }).ToArray());

    /// <summary>Sends the next batch to a peer, acknowledges the batch and returns its texts.</summary>
    public List<string> Send(Peer peer, int demand = 1_000_000)
    {
        var texts = Pull(peer, demand).Where(r => r.Message is not null).Select(r => TextOf(r.Message!)).ToList();
        State.Acked(peer, peer.LastBatch);
        State.Trim();
        return texts;
    }

    /// <summary>
    /// Adds a connected peer. A different <c>incarnation</c> (run id) for the same name simulates a restart of the
    /// peer.
    /// </summary>
    public Peer Connect(string id, ulong incarnation = 100)
    {
        var peer = State.Connect(id, incarnation);
        return peer;
    }

    /// <summary>Gives the peer's RTT estimate one sample, and advances the clock by it.</summary>
    public void MeasureRtt(Peer peer, int milliseconds)
    {
        var probes = new LinkProbeTracker();
        peer.Rtt.Probe(probes, Time.Now);
        probes.OnSent(batch: 1);
        Advance(TimeSpan.FromMilliseconds(milliseconds));
        probes.OnAcked(batch: 1);
        peer.Rtt.OnAck(probes, Time.Now);
    }

    public List<string> Data =>
        Enumerable.Range(0, State.Log.Count).Select(i => TextOf(State.Log[State.Log.DataStart + i])).ToList();

    public List<FloodEvent> Events
    {
        get
        {
            var events = new List<FloodEvent>();
            for (var i = State.Events.First; i < State.Events.Next; i++) events.Add(State.Events[i]);
            return events;
        }
    }

    public List<SubscriberDeliveryItem> Notices(Subscriber listener, int demand = 1000)
    {
        listener.RequestedCount = demand;
        var notices = new List<SubscriberDeliveryItem>();
        State.Subscribers.Pull(listener, notices);
        State.Trim();
        return notices;
    }

    public static string TextOf(FloodMessage message) => Encoding.UTF8.GetString(message.Body.Span);

    public static MessageId IdOf(string text)
    {
        var hash = System.IO.Hashing.XxHash128.HashToUInt128(Encoding.UTF8.GetBytes(text));
        return new MessageId((ulong)(hash >> 64), (ulong)hash);
    }
}
