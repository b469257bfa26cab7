using System.Text;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Benchmarks.Growth;

/// <summary>
/// Runs one node's protocol state machine without actors or a network. Its simulated peers acknowledge every batch of
/// messages immediately. The tests' scripted peers keep every record and are searched linearly, so their own cost would
/// grow with the counts that this benchmark varies.
/// </summary>
internal sealed class NodeWithFakePeers : INodeDriver
{
    private readonly Queue<AutoAckLinkDriver> _linksToAck = new();
    private readonly FloodSettings _settings;
    private readonly ContentIdHash? _hash;
    private readonly AppendQueue _queue;
    private ulong _random = 1;
    private long _now = 10_000;
    private AutoAckLinkDriver _accepted = null!;

    public NodeWithFakePeers(FloodSettings settings)
    {
        (_settings, _hash) = (settings, ContentIdHasher.Of(settings));
        _queue = new AppendQueue(settings.AppendQueue, settings.AppendQueueBytes);
        var setup = new NodeCreationParameters(
            settings, "node", AddressOf("node"), _queue, new RejectedAppendCounters()) { Incarnation = 1, Salt = 1 };
        Node = new Node(setup, this);
        Node.Start(Time);
    }

    public Node Node { get; }

    public MonotonicAndWallTime Time => new(_now, DateTime.UnixEpoch.Ticks + (_now * TimeSpan.TicksPerMillisecond));

    /// <summary>Advances the clock by one millisecond.</summary>
    public void Tick() => _now++;

    /// <summary>Accepts a connection from a simulated peer and completes the handshake.</summary>
    public Link Link(int number)
    {
        var name = $"peer-{number}";
        var info = new NodeHandshakeInfo(
            name, AddressOf(name).Text, 1000 + (ulong)number, LinkAdmissionPolicy.ModeOf(_settings))
        {
            Window = _settings.Window, MaxFrame = _settings.MaxFrame, MaxMessageSize = _settings.MaxMessageSize,
            PeerTimeoutMs = (int)_settings.PeerTimeoutMs, Capabilities = ProtocolCapabilities.Own,
        };
        Node.OnHello(new Hello(++_random, LinkMessage.Version, info), new FakePeerHandshakeSender(info.Address), Time);
        var link = _accepted;
        Node.OnReady(link.Link, info, Time);
        link.Demand.Bytes = _settings.Window;
        Node.OnDemand(link.Link, link.Demand, Time);
        AckAll();
        return link.Link;
    }

    /// <summary>Publishes a text message and sends it to all simulated peers.</summary>
    public void Append(string text, string? topic = null, string? key = null)
    {
        var body = Encoding.UTF8.GetBytes(text);
        var subject = topic is null ? null : TopicCodecAndKey.Of(topic, "text");
        if (key is not null) subject = subject!.WithKey(key, removes: false);
        var header = subject is null ? null : MessageHeader.Create(default, subject);
        var id = _hash is null ? default : ContentIdHasher.Of(_hash, PayloadKind.Text, header, body);
        if (_queue.TryAdd(new AppendRequest(PayloadKind.Text, body, id, null) { Header = header }, out _) is { } why)
            throw new InvalidOperationException(why.Message);
        Node.ProcessAppends(Time);
        AckAll();
    }

    /// <summary>Acknowledges batches on all links until the node has nothing left to send.</summary>
    public void AckAll()
    {
        while (_linksToAck.TryDequeue(out var link))
        {
            link.Demand.Records.Clear();
            (link.Demand.Bytes, link.Demand.Acked) = (_settings.Window, link.Demand.UpTo);
            Node.OnDemand(link.Link, link.Demand, Time);
        }
    }

    private static FloodAddress AddressOf(string name) =>
        FloodAddress.TryParse($"akka.tcp://{name}@host:1/flood", "/flood", out var address)
            ? address : throw new ArgumentException(name);

    ulong INodeDriver.Random() => ++_random;

    ILinkDriver INodeDriver.Dial(Link link, LinkSetup setup, string address) => throw new NotSupportedException();

    ILinkDriver INodeDriver.Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler) =>
        _accepted = new AutoAckLinkDriver(this, link);

    (string? Hint, bool IsFault) INodeDriver.DiagnoseUnreachable(Link link) => default;

    void INodeDriver.Write(WriteBatch writeBatch) =>
        throw new NotSupportedException("The benchmark node has no store.");

    void INodeDriver.Read(PendingRangeRead stretch) =>
        throw new NotSupportedException("The benchmark node has no store.");

    void INodeDriver.Raised(FloodEvent @event)
    {
    }

    void INodeDriver.OnStillUnreachable(FloodAddress address, string? hint)
    {
    }

    void INodeDriver.Received(long from)
    {
    }

    void INodeDriver.ReceivedKey(FloodMessage message)
    {
    }

    void INodeDriver.Pause(PublisherKind publishers, long durationMs)
    {
    }

    void INodeDriver.WakeAt(long time)
    {
    }

    void INodeDriver.Left()
    {
    }

    private sealed record FakePeerHandshakeSender(string Path) : IHandshakeInitiator
    {
        public void Refuse(Refused refused) => throw new InvalidOperationException(refused.Reason);
    }

    private sealed class AutoAckLinkDriver(NodeWithFakePeers node, Link link) : ILinkDriver
    {
        public Link Link => link;

        public LinkBatchDemand Demand { get; } = new();

        void ILinkDriver.Send(LinkBatchDemand demand) => node._linksToAck.Enqueue(this);

        void ILinkDriver.End(LinkEnd cause, string reason) =>
            throw new InvalidOperationException($"A link ended: {reason}");

        void ILinkDriver.Open()
        {
        }

        void ILinkDriver.OnHeld(ReceivedBatch batch)
        {
        }

        void ILinkDriver.OnProcessed(ReceivedBatch batch)
        {
        }

        void ILinkDriver.RequestAck()
        {
        }

        void ILinkDriver.ResendWelcome()
        {
        }
    }
}
