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
internal sealed class ScriptedNodeHarness : INodeDriver
{
    private ulong _random = 1000;

    public ScriptedNodeHarness(
        FloodSettings? settings = null, ProtocolCapabilities? speaks = null, RecoveredState? stored = null)
    {
        settings ??= new FloodSettings();
        Queue = new AppendQueue(settings.AppendQueue, settings.AppendQueueBytes);
        var setup = new NodeCreationParameters(settings, "here", AddressOf("here"), Queue, new RejectedAppendCounters())
        {
            Incarnation = 5,
            Salt = 6,
            Capabilities = speaks ?? ProtocolCapabilities.Own,
            Stored = stored,
        };
        (Settings, Node) = (settings, new Node(setup, this));
        Node.Start(At);
    }

    public FloodSettings Settings { get; }

    public Node Node { get; }

    /// <summary>The queue that <see cref="Nodes.Node.ProcessAppends"/> drains.</summary>
    public AppendQueue Queue { get; }

    /// <summary>The number of store writes that the node has requested.</summary>
    public int Writes { get; private set; }

    public long Now { get; private set; } = 10_000;

    public MonotonicAndWallTime At => new(Now, DateTime.UnixEpoch.Ticks + (Now * TimeSpan.TicksPerMillisecond));

    /// <summary>Every link since the start, dialled or accepted.</summary>
    public List<ScriptedPeerLink> Links { get; } = [];

    public List<FloodEvent> Events { get; } = [];

    public List<string> Information { get; } = [];

    /// <summary>The warnings that have no event, such as those for addresses that never answered.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>
    /// The explanation that the fake transport gives for any unreachable address, and whether the error is permanent.
    /// </summary>
    public (string? Why, bool IsFault) Hint { get; set; }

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

    ulong INodeDriver.Random() => _random++;

    ILinkDriver INodeDriver.Dial(Link link, LinkSetup setup, string address) =>
        Add(new ScriptedPeerLink(this, link, setup));

    ILinkDriver INodeDriver.Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler) =>
        Add(new ScriptedPeerLink(this, link, setup));

    void INodeDriver.Raised(FloodEvent @event) => Events.Add(@event);

    (string? Hint, bool IsFault) INodeDriver.DiagnoseUnreachable(Link link) => Hint;

    void INodeDriver.OnStillUnreachable(FloodAddress address, string? hint) => Warnings.Add($"{address}: {hint}");

    void INodeDriver.LogInformation(string text) => Information.Add(text);

    void INodeDriver.LogWarning(string text) => Warnings.Add(text);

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

    void INodeDriver.Write(WriteBatch writeBatch) =>
        Writes += Node.State.StoredLog.HasStore ? 1 : throw new NotSupportedException("The node has no disk.");

    void INodeDriver.Read(PendingRangeRead stretch) => throw new NotSupportedException("The node has no disk.");

    void INodeDriver.Left()
    {
    }

    private ScriptedPeerLink Add(ScriptedPeerLink link)
    {
        Links.Add(link);
        return link;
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
internal sealed class ScriptedPeerLink(ScriptedNodeHarness owner, Link link, LinkSetup setup) : ILinkDriver
{
    private long _upTo;

    public Link Link => link;

    public LinkSetup Setup => setup;

    /// <summary>The reason why the node closed the link, or null if the node has not closed it.</summary>
    public LinkCloseReason? Closed { get; private set; }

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

    void ILinkDriver.Open() => IsOpen = true;

    void ILinkDriver.End(LinkEnd cause, string reason) => Closed = new LinkCloseReason(cause, reason);

    void ILinkDriver.Send(LinkBatchDemand demand)
    {
        Sent.Add([.. demand.Records]);
        _upTo = demand.UpTo;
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
