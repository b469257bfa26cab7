using System.Text;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests;

/// <summary>A complete node with a manual clock and scripted peers.</summary>
internal sealed class NodeHarness : ScriptedNodeDriver
{
    private readonly List<FakeRemotePeer> _peers = [];

    public NodeHarness(Func<FloodSettings, FloodSettings>? configure = null)
        : base(now: 1000, random: 1_000_001)
    {
        Settings = (configure ?? (s => s))(
            new FloodSettings { MaxMessageSize = 1024, MaxLag = 10_000, CatchUpWindow = TimeSpan.Zero });
        Queue = new AppendQueue(Settings.AppendQueue, Settings.AppendQueueBytes);
        var setup = new NodeCreationParameters(
            Settings, "node", At("node"), Queue, new RejectedAppendCounters()) { Incarnation = 1, Salt = 7 };
        Node = new Node(setup, this);
        Node.Start(Time);
    }

    public MonotonicAndWallTime Time => new(Now, 638_000_000_000_000_000 + (Now * TimeSpan.TicksPerMillisecond));

    /// <summary>Advances time, ticks the node once and serves its peers.</summary>
    public void Advance(TimeSpan by)
    {
        Now += (long)by.TotalMilliseconds;
        Node.Tick(Time);
        Serve();
    }

    /// <summary>Establishes an inbound link. By default the peer is a probe, which is sent few records.</summary>
    public FakeRemotePeer Link(string name, ulong incarnation, bool isNode = false, ulong? session = null)
    {
        var info = LinkSamples.Info(name, At(name).Text, incarnation, Settings) with
        {
            Capabilities = isNode ? ProtocolCapabilities.Own : ProtocolCapabilities.Probe,
        };
        var hello = new Hello(session ?? incarnation, LinkMessage.Version, info);
        Node.OnHello(hello, new FakeHandshakeSender(At(name).Text), Time);
        var peer = _peers[^1];
        Node.OnReady(peer.Link, info, Time);
        Assert.True(peer.Link.IsUp);
        return peer;
    }

    /// <summary>Appends text and returns the pending completion.</summary>
    public FailOnAbortResultRecorder<AppendResult> Append(
        string text, string? key = null, AppendCallerKind by = AppendCallerKind.Other)
    {
        var answer = new FailOnAbortResultRecorder<AppendResult>();
        var header = key is null
            ? null : MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text").WithKey(key, removes: false));
        var request = new AppendRequest(
            PayloadKind.Text, Encoding.UTF8.GetBytes(text), NodeStateHarness.IdOf(text), answer)
        {
            Header = header, By = by,
        };
        Assert.Null(Queue.TryAdd(request, out _));
        Node.ProcessAppends(Time);
        Serve();
        return answer;
    }

    /// <summary>Lets all responsive peers acknowledge batches until none remain.</summary>
    public void Serve()
    {
        while (_peers.Find(peer => peer is { AcksAll: true, HasRecords: true }) is { } peer) peer.AckAll();
    }

    private static FloodAddress At(string name) =>
        FloodAddress.TryParse($"akka.tcp://{name}@host:1/user/flood", "/user/flood", out var address)
            ? address : throw new ArgumentException(name);

    public override ILinkDriver Dial(Link link, LinkSetup setup, string address) =>
        throw new NotSupportedException("The node only accepts links.");

    protected override ILinkDriver AddLink(Link link, LinkSetup setup)
    {
        _peers.Add(new FakeRemotePeer(this, link));
        return _peers[^1];
    }

    private sealed record FakeHandshakeSender(string Path) : IHandshakeInitiator
    {
        public void Refuse(Refused refused) => Assert.Fail(refused.Reason);
    }
}

/// <summary>
/// A fake peer at the remote end of a link. It is ready to receive from the start, and the test controls when it
/// acknowledges.
/// </summary>
internal sealed class FakeRemotePeer(NodeHarness node, Link link) : ScriptedLinkDriver
{
    private readonly LinkBatchDemand _demand = new();
    private long _acked;

    public Link Link => link;

    /// <summary>The node's state for this peer, available even after the link has closed.</summary>
    public Peer Peer { get; private set; } = null!;

    /// <summary>True if the peer acknowledges every batch immediately.</summary>
    public bool AcksAll => !IsStuck;

    /// <summary>True if a batch is unacknowledged.</summary>
    public bool HasRecords { get; private set; }

    /// <summary>The number of batches received.</summary>
    public int BatchCount { get; private set; }

    /// <summary>All records received.</summary>
    public List<LinkRecord> Records { get; } = [];

    public IEnumerable<string> Texts =>
        Records.Where(record => record.Message is not null).Select(record => NodeStateHarness.TextOf(record.Message!));

    /// <summary>If true, the peer stops acknowledging while its link stays up.</summary>
    public bool IsStuck { get; set; }

    /// <summary>Acknowledges everything received and grants the node credit to send more.</summary>
    public void AckAll()
    {
        if (IsStuck) return;
        SignalDemand(_demand.UpTo);
    }

    /// <summary>Acknowledges the previous batch, leaving the latest batch in flight.</summary>
    public void AckPrevious()
    {
        var upTo = _acked;
        _acked = _demand.UpTo;
        if (HasRecords) SignalDemand(upTo);
        else node.Node.OnAcked(link, upTo, node.Time);
    }

    public void Receive(RecordType type, params string[] texts) => Receive(
        [.. texts.Select(text =>
            new ReceivedRecord(type, NodeStateHarness.IdOf(text), PayloadKind.Text, 1, Encoding.UTF8.GetBytes(text)))]);

    public void Receive(params ReceivedRecord[] entries)
    {
        node.Node.OnBatch(link, NodeStateHarness.Batch(entries), node.Time);
        node.Serve();
    }

    public void Receive(in LinkRecord control) =>
        Receive(new ReceivedRecord(control.Type, default, default, 0, control.Control));

    private void SignalDemand(long acked)
    {
        HasRecords = false;
        _demand.Records.Clear();
        (_demand.Bytes, _demand.Acked) = (node.Settings.Window, acked);
        node.Node.OnDemand(link, _demand, node.Time);
    }

    public override void Open()
    {
        Peer = link.Peer!;
        node.Node.Outbound.OnDemand(link, _demand);
        Peer.DemandBytes = _demand.Bytes = node.Settings.Window;
    }

    public override void Send(LinkBatchDemand demand)
    {
        BatchCount++;
        Records.AddRange(demand.Records);
        HasRecords = true;
    }
}

/// <summary>Records the completion of a call and fails the test if the call is abandoned.</summary>
internal sealed class FailOnAbortResultRecorder<T> : ICompletion<T>
    where T : class
{
    public T? Outcome { get; private set; }

    public void Complete(T outcome)
    {
        Assert.Null(Outcome);
        Outcome = outcome;
    }

    public void Abort(string why) => Assert.Fail(why);
}
