using System.IO.Hashing;
using System.Runtime.InteropServices;
using Akka.Actor;
using FloodActors.Presence;
using FloodActors.Wire;

namespace FloodActors.Queries;

/// <summary>
/// Exchanges direct messages with the nodes that no addressed message can reach, because a node without presence lies
/// on every path: with peers over Akka.Remote, and with other nodes by relaying them through the flood. A relayed
/// message is a keyed value that expires with its request, so nothing remains in logs or stores.
/// </summary>
internal sealed class FallbackMessageSender
{
    /// <summary>
    /// The largest body, in bytes, that is relayed through the flood to nodes without a direct link. At this size, the
    /// responses of 1,000 nodes fill half of the key-value space reserved for the library's internal topics.
    /// </summary>
    public const int MaxRelayedBytes = 8 << 10;

    /// <summary>
    /// If a peer has not acknowledged a directly sent message within this time, the message is also relayed through the
    /// flood.
    /// </summary>
    private static readonly TimeSpan AckTimeout = TimeSpan.FromMilliseconds(300);

    private readonly Lock _gate = new();
    private readonly Flood _flood;
    private readonly FloodTopic<DirectMessage> _topic;
    private readonly ExtendedActorSystem _system;
    private readonly Action<DirectMessage> _onMessage;
    private readonly string _self;
    private readonly string _keyPrefix;
    private readonly bool _canSendDirectly;
    private readonly PriorityQueue<int, long> _keysByExpiry = new();
    private readonly ReplyTracker<Address> _acknowledgements = new();
    private IActorRef _receiver = ActorRefs.Nobody;

    /// <summary>Creates a sender. Call <see cref="StartAsync"/> before sending.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="self">This node's address.</param>
    /// <param name="onMessage">Called for each copy of a message that is addressed to this node.</param>
    public FallbackMessageSender(Flood flood, string self, Action<DirectMessage> onMessage)
    {
        (_flood, _self, _onMessage) = (flood, self, onMessage);
        _keyPrefix = XxHash3.HashToUInt64(MemoryMarshal.AsBytes(self.AsSpan())).ToString("x16", null);
        _topic = flood.Topic(DirectMessage.Topic, DirectMessage.Codec);
        _system = BackgroundWork.SystemOf(flood);
        // Akka.Remote drops messages to actor selections in untrusted mode.
        _canSendDirectly = !_system.Settings.Config.GetBoolean("akka.remote.untrusted-mode");
    }

    /// <summary>Starts receiving direct and relayed messages.</summary>
    public Task StartAsync()
    {
        _receiver = _system.SystemActorOf(
            Props.Create(() => new DirectMessageReceiver(_flood, Receive, _acknowledgements)).WithDeploy(Deploy.Local),
            ReceiverOf(_flood.Actor.Path.Name));
        BackgroundWork.AfterEnd(_flood, () => _system.Stop(_receiver));
        return _topic.ObserveAsync(OnRecord, OnEvent, replay: true);

        void OnRecord(TopicMessage<DirectMessage> record)
        {
            if (!record.IsRemoval) Receive(record.Value);
        }

        void OnEvent(FloodEvent @event)
        {
            if (@event is MessageUndecodable invalid) InvalidRecords.Report(_flood, invalid);
        }
    }

    /// <summary>Completes when all recipients have acknowledged the message, or it has been relayed.</summary>
    /// <exception cref="InvalidOperationException">The message cannot be encoded or relayed.</exception>
    public async Task SendAsync(DirectMessage message)
    {
        var bytes = message.Encode();
        var peers = !_canSendDirectly ? [] : (await _flood.PeersAsync().ConfigureAwait(false))
            .Where(peer => peer.Connected && ActorPath.TryParse(peer.Address, out _))
            .Select(peer => peer.Address).ToHashSet();
        var direct = message.To.Where(peers.Contains).ToList();
        using var acks = _acknowledgements.Expect(
            message, [.. direct.Select(one => ActorPath.Parse(one).Address).Distinct()]);
        foreach (var address in direct) _system.ActorSelection(ReceiverOf(address)).Tell(bytes, _receiver);
        if (direct.Count == message.To.Length)
        {
            await Task.WhenAny(acks.Done.Task, Task.Delay(AckTimeout)).ConfigureAwait(false);
            // Do not relay a request that is too large for relaying, because a slow peer may still receive the direct
            // copy. A response that is too large goes on to RelayAsync and fails there, so that the requester is told
            // why.
            if (acks.Done.Task.IsCompleted || (IsTooLargeToRelay(message) && message.RequestId is null)) return;
        }
        await RelayAsync(message).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the name or path of the actor that receives direct messages for a flood. That actor is a sibling of the
    /// flood's actor, so its path follows from a peer's address.
    /// </summary>
    private static string ReceiverOf(string flood) => $"{flood}-post";

    private static bool IsTooLargeToRelay(DirectMessage message) => message.Body?.Length > MaxRelayedBytes;

    private async Task RelayAsync(DirectMessage message)
    {
        if (IsTooLargeToRelay(message))
            throw new InvalidOperationException(
                $"The value for '{UntrustedTextSanitizer.Escape(message.Name)}' is too large. "
                + $"The limit is {AddressedRecord.MaxBodyBytes} bytes, and "
                + $"{MaxRelayedBytes} bytes for a path through a node without presence. Use a topic for large "
                + "values, or call EnablePresenceAsync on every node.");
        var ttlMs = message.LifetimeMs + 1_000;
        var options = new AppendOptions
        {
            Key = $"{_keyPrefix}-{ReserveKey(ttlMs + 1_000)}", Lifetime = TimeSpan.FromMilliseconds(ttlMs),
        };
        if (await _topic.AppendAsync(message, options).ConfigureAwait(false) is Rejected { Rejection: var rejection })
            throw new InvalidOperationException(rejection.Message);
    }

    /// <summary>
    /// Returns a number for the map key under which a relayed message is published. The numbers of expired messages are
    /// reused, because every distinct key leaves a tombstone.
    /// </summary>
    private int ReserveKey(long durationMs)
    {
        lock (_gate)
        {
            var now = Environment.TickCount64;
            var key = _keysByExpiry.TryPeek(out _, out var expiry) && expiry <= now
                ? _keysByExpiry.Dequeue() : _keysByExpiry.Count;
            _keysByExpiry.Enqueue(key, now + durationMs);
            return key;
        }
    }

    private void Receive(DirectMessage message)
    {
        if (message.To.Contains(_self)) _onMessage(message);
    }
}
