using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests;

/// <summary>
/// A single node with a manual clock and scripted links. The test injects link events and inspects the node's output.
/// </summary>
internal sealed class ScriptedNodeHarness : ScriptedNodeDriver
{
    public ScriptedNodeHarness(FloodSettings? settings = null, RecoveredState? stored = null)
        : base(now: 10_000, random: 1000)
    {
        Settings = settings ?? new FloodSettings();
        Queue = new AppendQueue(Settings.AppendQueue, Settings.AppendQueueBytes);
        var setup = new NodeCreationParameters(Settings, "here", AddressOf("here"), Queue, new RejectedAppendCounters())
        {
            Incarnation = 5,
            Salt = 6,
            Stored = stored,
        };
        Node = new Node(setup, this);
        Node.Start(At);
    }

    public MonotonicAndWallTime At => new(Now, DateTime.UnixEpoch.Ticks + (Now * TimeSpan.TicksPerMillisecond));

    /// <summary>Every link since the start, dialled or accepted.</summary>
    public List<ScriptedPeerLink> Links { get; } = [];

    public static FloodAddress AddressOf(string host) =>
        FloodAddress.TryParse($"akka.tcp://f@{host}:1/flood", "/flood", out var address)
            ? address : throw new ArgumentException("not a host", nameof(host));

    public static NodeHandshakeInfo InfoOf(string host, ulong incarnation, ProtocolCapabilities? speaks = null) =>
        LinkSamples.Info(
            host, AddressOf(host).Text, incarnation) with { Capabilities = speaks ?? ProtocolCapabilities.Own };

    /// <summary>Advances the clock and fires the node's timer every 250 ms, as in production.</summary>
    public void Advance(TimeSpan time)
    {
        for (var end = Now + (long)time.TotalMilliseconds; Now < end;)
        {
            Now = Math.Min(end, Now + 250);
            Node.Tick(At);
        }
    }

    public CallResultRecorder<ConnectResult> Connect(string host)
    {
        var answer = new CallResultRecorder<ConnectResult>();
        Node.Connect(AddressOf(host).Text, null, answer, At);
        return answer;
    }

    /// <summary>Simulates an inbound handshake. Returns the refusal, or null.</summary>
    public Refused? Hello(NodeHandshakeInfo from, ulong session)
    {
        var sender = new RefusalRecordingHandshakeSender(from.Address);
        Node.OnHello(new Hello(session, LinkMessage.Version, from), sender, At);
        return sender.Refusal;
    }

    protected override ILinkDriver AddLink(Link link, LinkSetup setup)
    {
        Links.Add(new ScriptedPeerLink(this, link, setup));
        return Links[^1];
    }

    private sealed class RefusalRecordingHandshakeSender(string path) : IHandshakeInitiator
    {
        public string Path => path;

        public Refused? Refusal { get; private set; }

        public void Refuse(Refused refusal) => Refusal = refusal;
    }
}

/// <summary>Records the result of an asynchronous call to the node, or the reason why the call was aborted.</summary>
internal sealed class CallResultRecorder<T> : ICompletion<T>
{
    public T? Outcome { get; private set; }

    public string? GivenUp { get; private set; }

    void ICompletion<T>.Complete(T outcome) => Outcome = outcome;

    void ICompletion<T>.Abort(string why) => GivenUp = why;
}

/// <summary>
/// A scripted link of a <see cref="ScriptedNodeHarness"/>. The test acts as both the link actor and the remote node.
/// </summary>
internal sealed class ScriptedPeerLink(ScriptedNodeHarness owner, Link link, LinkSetup setup) : ScriptedLinkDriver
{
    private long _upTo;

    public Link Link => link;

    public LinkSetup Setup => setup;

    public bool IsOpen { get; private set; }

    /// <summary>Completes the handshake.</summary>
    public void Ready(NodeHandshakeInfo peer) => owner.Node.OnReady(link, peer, owner.At);

    /// <summary>The batches that the node has sent.</summary>
    public List<LinkRecord[]> Sent { get; } = [];

    /// <summary>Acknowledges everything that the node has sent and grants it credit to send more.</summary>
    public void AckAll() => owner.Node.OnDemand(link, new LinkBatchDemand { Bytes = 60_000, Acked = _upTo }, owner.At);

    /// <summary>Delivers records from the remote node.</summary>
    public void Receive(params LinkRecord[] records)
    {
        var batch = new ReceivedBatch();
        Assert.Null(new RecordReader(1 << 20, null) { Capabilities = link.Peer!.Capabilities }.Read(records, batch));
        owner.Node.OnBatch(link, batch, owner.At);
    }

    /// <summary>Reports that the dialled address has not answered.</summary>
    public void ReportUnanswered() => owner.Node.OnDialUnanswered(link, owner.At);

    /// <summary>Closes the link from the remote side.</summary>
    public void CloseRemotely(LinkEnd cause, string reason = "played") =>
        owner.Node.OnEnded(link, cause, reason, owner.At);

    /// <summary>Reports that the link actor has terminated.</summary>
    public void Terminate() => owner.Node.OnGone(link, owner.At);

    public override void Open() => IsOpen = true;

    public override void Send(LinkBatchDemand demand)
    {
        Sent.Add([.. demand.Records]);
        _upTo = demand.UpTo;
    }
}
