using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests;

/// <summary>
/// Drives one node with a manual clock, and records its output. <see cref="ScriptedNodeHarness"/> leaves every step of
/// a link to the test, and <see cref="NodeHarness"/> adds peers that connect and acknowledge by themselves.
/// </summary>
/// <param name="now">The monotonic time at the start, in milliseconds.</param>
/// <param name="random">The first of the consecutive numbers that the node draws as random numbers.</param>
internal abstract class ScriptedNodeDriver(long now, ulong random) : INodeDriver
{
    private readonly Dictionary<PublisherKind, long> _pausedUntil = [];

    public FloodSettings Settings { get; protected init; } = null!;

    public Node Node { get; protected init; } = null!;

    /// <summary>The queue that <see cref="Nodes.Node.ProcessAppends"/> drains.</summary>
    public AppendQueue Queue { get; protected init; } = null!;

    /// <summary>The number of store writes that the node has requested.</summary>
    public int Writes { get; private set; }

    public long Now { get; protected set; } = now;

    public bool HasLeft { get; private set; }

    public List<FloodEvent> Events { get; } = [];

    public List<string> Information { get; } = [];

    /// <summary>The warnings that have no event, such as those for addresses that never answered.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>
    /// The explanation that the fake transport gives for any unreachable address, and whether the error is permanent.
    /// </summary>
    public (string? Why, bool IsFault) Hint { get; set; }

    /// <summary>The remaining time of a pause, in milliseconds.</summary>
    public long PauseOf(PublisherKind publishers) => Math.Max(0, _pausedUntil.GetValueOrDefault(publishers) - Now);

    protected abstract ILinkDriver AddLink(Link link, LinkSetup setup);

    ulong INodeDriver.Random() => random++;

    public virtual ILinkDriver Dial(Link link, LinkSetup setup, string address) => AddLink(link, setup);

    ILinkDriver INodeDriver.Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler) => AddLink(link, setup);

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

    void INodeDriver.Pause(PublisherKind publishers, long durationMs) => _pausedUntil[publishers] = Now + durationMs;

    void INodeDriver.WakeAt(long time)
    {
    }

    void INodeDriver.Write(WriteBatch writeBatch) =>
        Writes += Node.State.StoredLog.HasStore ? 1 : throw new NotSupportedException("The node has no disk.");

    void INodeDriver.Read(PendingRangeRead stretch) => throw new NotSupportedException("The node has no disk.");

    void INodeDriver.Left() => HasLeft = true;
}

/// <summary>A link of a <see cref="ScriptedNodeDriver"/>. It ignores the calls that only a link actor needs.</summary>
internal abstract class ScriptedLinkDriver : ILinkDriver
{
    /// <summary>The reason why the node closed the link, or null if the node has not closed it.</summary>
    public LinkCloseReason? Closed { get; private set; }

    /// <summary>The cause that the node gave when it first closed the link.</summary>
    public LinkEnd? End { get; private set; }

    public abstract void Open();

    public abstract void Send(LinkBatchDemand demand);

    void ILinkDriver.End(LinkEnd cause, string reason) =>
        (Closed, End) = (new LinkCloseReason(cause, reason), End ?? cause);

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
