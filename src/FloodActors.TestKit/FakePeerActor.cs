using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Wire;

namespace FloodActors.TestKit;

/// <summary>
/// An event that the fake peer forwards to the Akka <c>TestProbe</c> on which a test's expectations wait.
/// </summary>
internal abstract record FakePeerEvent : INoSerializationVerificationNeeded;

internal sealed record FakePeerConnected(string Peer) : FakePeerEvent;

internal sealed record FakePeerReceived(FloodMessage Message) : FakePeerEvent
{
    /// <summary>A failed expectation prints this text, so it begins with the payload.</summary>
    public override string ToString() => Message.Kind switch
    {
        _ when Message.IsRemoval => $"the removal of '{Message.Key}' in the topic '{Message.Topic}'",
        _ when Message.HasTopic => $"{Body} in the topic '{Message.Topic}'"
            + (Message.Key is { } key ? $" with the key '{key}'" : ""),
        _ => Body,
    };

    private string Body => Message.Kind switch
    {
        PayloadKind.Text => $"the text \"{Message.AsText()}\"",
        PayloadKind.Json => $"the JSON {Message.AsText()}",
        _ => Message.ToString(),
    };
}

internal sealed record FakePeerDisconnected(LinkEnd Cause, string Reason) : FakePeerEvent;

/// <summary>A command that <c>FloodProbe</c> sends to its fake peer actor on behalf of a test.</summary>
internal abstract record FakePeerCommand : INoSerializationVerificationNeeded
{
    public sealed record Dial(IActorRef Flood) : FakePeerCommand;

    public sealed record Send(FloodPayload Payload) : FakePeerCommand;

    public sealed record SetNetworkOutage(bool On) : FakePeerCommand;

    public sealed record HoldAcks(bool On) : FakePeerCommand;

    public sealed record CloseConnection : FakePeerCommand;
}

/// <summary>
/// The actor behind <c>FloodProbe</c>. It speaks the real peer-to-peer protocol to the node under test, but a test
/// decides what it sends and when it acknowledges.
/// </summary>
internal sealed class FakePeerActor(FloodSettings settings, IActorRef probe, ulong incarnation)
    : UntypedActor, IWithTimers, ILinkOutput
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private readonly PayloadCodec _codec = new(PayloadOptions.Of(settings));
    private readonly ContentIdHash? _hash = ContentIdHasher.Of(settings);
    private readonly Queue<LinkRecord> _toSend = new();
    private readonly Dictionary<(string Topic, string Key), long> _versions = [];
    private readonly Queue<ReceivedBatch> _unackedBatches = new();
    private readonly ReassemblyBudget _memory = new(settings.ReassemblyBytes);
    private readonly Origin _origin = new(incarnation, Context.Self.Path.Name, "");
    private LinkState? _link;
    private IActorRef? _remote;
    private ulong _sessions = incarnation * 31;
    private ulong _helloSession;
    private ulong _numbers;
    private long _lastNonce = Random.Shared.NextInt64();
    private long _position;
    private bool _hasDemand;
    private bool _silent;
    private bool _holdsAcks;

    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => (long)Context.System.Scheduler.MonotonicClock.TotalMilliseconds;

    protected override void PreStart() => Timers.StartPeriodicTimer(Tick, PeriodicTimerTick.Instance, Tick);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LinkLetter when _silent: break;
            case LinkLetter { Message: Hello hello }: OnHello(hello); break;
            case LinkLetter letter: OnLink(letter.Message); break;
            case OpenLink: _link?.Open(Now); break;
            case FakePeerInboundBatch batch: OnBatch(batch); break;
            case PeriodicTimerTick: if (!_silent) _link?.Tick(Now); break;
            case LinkTimerElapsed: _link?.Wake(Now); break;
            case FakePeerCommand.Dial dial: OnDial(dial.Flood); break;
            case FakePeerCommand.Send send: OnSend(send.Payload); break;
            case FakePeerCommand.SetNetworkOutage silence: _silent = silence.On; break;
            case FakePeerCommand.HoldAcks hold: OnHoldAcks(hold.On); break;
            case FakePeerCommand.CloseConnection: _link?.End(LinkEnd.Disconnected, "the probe hung up"); break;
            case DemandAvailable: SendPending(); break;
            default: Unhandled(message); break;
        }
    }

    private NodeHandshakeInfo Info => new(
        Self.Path.Name, Self.Path.ToStringWithAddress(((ExtendedActorSystem)Context.System).Provider.DefaultAddress),
        incarnation, LinkAdmissionPolicy.ModeOf(settings))
    {
        Capabilities = ProtocolCapabilities.Probe,
        Window = settings.Window,
        MaxFrame = settings.MaxFrame,
        MaxMessageSize = settings.MaxMessageSize,
        PeerTimeoutMs = (int)settings.PeerTimeout.TotalMilliseconds,
    };

    private void OnDial(IActorRef flood)
    {
        _remote = flood;
        Start(new LinkSetup(settings, ++_sessions, Info, _hash, _memory));
    }

    private void OnHello(Hello hello)
    {
        if (_link is not null && _helloSession == hello.Session)
        {
            _link.SendHandshake(Now);
            return;
        }
        _remote = Sender;
        _helloSession = hello.Session;
        Start(new LinkSetup(
            settings, ++_sessions, Info, _hash, _memory) { Peer = hello.Node, PeerSession = hello.Session });
    }

    private void Start(LinkSetup setup)
    {
        (_hasDemand, _position) = (false, 0);
        _unackedBatches.Clear();
        _link?.Dispose();
        _link = new LinkState(setup, this);
        _link.SendHandshake(Now);
    }

    private void OnLink(LinkMessage message)
    {
        if (_link is null) return;
        if (message is Welcome && message.Session == _link.Session) _remote = Sender;
        _link.On(message, Now);
    }

    private void OnBatch(FakePeerInboundBatch batch)
    {
        foreach (var entry in batch.Span)
        {
            switch (entry.Type)
            {
                case RecordType.Message or RecordType.Answer or RecordType.Keyed:
                    OnReceived(entry);
                    break;
                case RecordType.Ids or RecordType.Offer:
                    // The node announced message ids without payloads (IHAVE). The test probe requests all of them.
                    var wanted = new byte[entry.IdCount * MessageId.Size];
                    for (var i = 0; i < entry.IdCount; i++)
                        entry.IdAt(i, out _).WriteTo(wanted.AsSpan(i * MessageId.Size));
                    _toSend.Enqueue(new LinkRecord(RecordType.Want, null, wanted));
                    break;
            }
        }
        if (_holdsAcks) _unackedBatches.Enqueue(batch);
        else _link?.OnProcessed(batch, Now);
        SendPending();
    }

    private void OnReceived(in ReceivedRecord entry)
    {
        var message = new FloodMessage(
            entry.Id, entry.Kind, entry.Body.ToArray(), entry.Author, 0, DateTime.UnixEpoch.Ticks,
            _link?.Peer?.NodeName, entry.Hops, _codec)
        {
            Header = entry.Header.IsEmpty ? null : entry.Header.ToArray(),
        };
        if (message.HasKey)
            _versions[(message.Topic!, message.Key!)] = MessageHeader.VersionOf(message.Header, out _);
        probe.Tell(new FakePeerReceived(message));
    }

    private void OnSend(FloodPayload payload)
    {
        if (!_codec.TryEncode(payload, out var encoded, out var rejection))
            throw new ArgumentException(rejection.Message, nameof(payload));
        var (subject, padding) = (payload.Subject, (byte)0);
        if (payload.MayBeRepeated && _hash is not null && subject is { HasKey: false }
            && !_codec.TryMakeUnique(++_lastNonce, ref encoded, ref subject, out padding, out rejection))
            throw new ArgumentException(rejection.Message, nameof(payload));
        var header = subject is null ? null : MessageHeader.Create(default, subject, padding);
        if (header is not null) MessageHeader.Stamp(header, Context.System.Scheduler.Now.UtcTicks);
        var message = new FloodMessage(
            IdOf(encoded, header), encoded.Kind, encoded.Body, _origin, 0, DateTime.UnixEpoch.Ticks, null, 0, _codec)
        {
            Header = header,
        };
        _toSend.Enqueue(new LinkRecord(message));
        SendPending();
    }

    private MessageId IdOf(EncodedPayload encoded, byte[]? header)
    {
        if (header is not null && !MessageHeader.KeyOf(header).IsEmpty)
            return new MessageId(incarnation, (ulong)NextVersion(header));
        return _hash is null
            ? new MessageId(incarnation, ++_numbers)
            : ContentIdHasher.Of(_hash, encoded.Kind, header, encoded.Body.Span);
    }

    /// <summary>Returns a version higher than that of any value of the key that the probe has seen.</summary>
    private long NextVersion(byte[] header)
    {
        var key = (Utf8(MessageHeader.TopicOf(header)), Utf8(MessageHeader.KeyOf(header)));
        var clock = (Context.System.Scheduler.Now.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
        var version = Math.Max(clock, _versions.GetValueOrDefault(key) + 1);
        MessageHeader.SetVersion(header, _versions[key] = version);
        return version;
    }

    private static string Utf8(ReadOnlySpan<byte> text) => System.Text.Encoding.UTF8.GetString(text);

    private void OnHoldAcks(bool on)
    {
        _holdsAcks = on;
        while (!on && _unackedBatches.TryDequeue(out var batch)) _link?.OnProcessed(batch, Now);
    }

    private void SendPending()
    {
        if (!_hasDemand || _link is not { IsUp: true } || _toSend.Count == 0) return;
        _hasDemand = false;
        var records = _toSend.ToArray();
        _toSend.Clear();
        _position += records.Length;
        _link.OnRecords(records, _position, Now);
    }

    void ILinkOutput.Send(LinkMessage message)
    {
        if (!_silent) _remote?.Tell(new LinkLetter(message), Self);
    }

    void ILinkOutput.Admit(NodeHandshakeInfo peer)
    {
        probe.Tell(new FakePeerConnected(peer.NodeName));
        Self.Tell(OpenLink.Instance);
    }

    void ILinkOutput.Deliver(ReceivedBatch batch) => Self.Tell(batch);

    void ILinkOutput.RequestRecords(int room, long acked)
    {
        _hasDemand = true;
        Self.Tell(DemandAvailable.Instance);
    }

    void ILinkOutput.Acked(long acked)
    {
    }

    void ILinkOutput.ReportUnreachable()
    {
    }

    void ILinkOutput.WakeAt(long time) => Timers.StartSingleTimer(
        LinkTimerElapsed.Instance, LinkTimerElapsed.Instance, TimeSpan.FromMilliseconds(Math.Max(1, time - Now)));

    ulong ILinkOutput.Random() => incarnation;

    ReceivedBatch ILinkOutput.CreateBatch() => new FakePeerInboundBatch();

    void ILinkOutput.Ended(LinkEnd cause, string reason)
    {
        _link?.Dispose();
        _link = null;
        probe.Tell(new FakePeerDisconnected(cause, reason));
    }

    private sealed class FakePeerInboundBatch : ReceivedBatch, INoSerializationVerificationNeeded;

    private sealed record LinkTimerElapsed : INoSerializationVerificationNeeded
    {
        public static LinkTimerElapsed Instance { get; } = new();
    }

    private sealed record PeriodicTimerTick : INoSerializationVerificationNeeded
    {
        public static PeriodicTimerTick Instance { get; } = new();
    }

    private sealed record DemandAvailable : INoSerializationVerificationNeeded
    {
        public static DemandAvailable Instance { get; } = new();
    }
}
