namespace FloodActors.Peers;

/// <summary>What has been logged about an unreachable address.</summary>
internal enum UnreachableAddressLogState
{
    /// <summary>Nothing has been logged since the last link.</summary>
    None,

    /// <summary>The node has logged that it is waiting for the peer, which may still be starting.</summary>
    Logged,

    /// <summary>The node has logged a warning.</summary>
    Warned,
}

/// <summary>
/// An address to which the node keeps an outbound link. <see cref="Peer"/> explains why this is a separate object.
/// </summary>
internal sealed class DialledAddress(FloodAddress address, string? id)
{
    private Link? _dialled;

    /// <summary>The address of the remote flood.</summary>
    public FloodAddress Address { get; } = address;

    /// <summary>The local id for the peer, or null to use its node name.</summary>
    public string? Id { get; } = id;

    /// <summary>The sources that want a link with the address.</summary>
    public PeerSource Sources { get; set; }

    /// <summary>True if the address comes only from lookups or members, so that a stranger may have it now.</summary>
    public bool IsLearned => !IsWantedBy(PeerSource.Application | PeerSource.Cluster | PeerSource.ConfiguredSeed);

    /// <summary>The latest finding of the transport or of a dial since the address last had a link.</summary>
    public DialAnswer Answer { get; private set; }

    /// <summary>When the address began to refuse every connection; null unless it refused the latest one.</summary>
    public long? RefusingSince { get; private set; }

    /// <summary>The peer's id on the last link, or null if there has been none.</summary>
    public string? LinkedAs { get; private set; }

    /// <summary>The most recently dialled link, until its driver has stopped.</summary>
    public Link? Current => _dialled is { Phase: not LinkPhase.Gone } ? _dialled : null;

    /// <summary>True if the last dialled link ended because the peer left, and no new dial has begun.</summary>
    public bool HasLeft => _dialled is { Phase: LinkPhase.Gone, End.Cause: LinkEnd.Leaving };

    /// <summary>The number of failed or short-lived links since the last stable link.</summary>
    public int Attempts { get; set; }

    /// <summary>The earliest time for the next dial, in milliseconds of the monotonic clock.</summary>
    public long NotBefore { get; set; }

    /// <summary>
    /// The incarnation (process id) of the node at this address, if that node has opened a link to this node so that no
    /// dial is needed; otherwise 0.
    /// </summary>
    public ulong ServedBy { get; set; }

    /// <summary>
    /// The cause of the last refused dial that was reported as an event. The same cause is not reported twice in a row.
    /// </summary>
    public LinkEnd? Reported { get; set; }

    /// <summary>True if the address has ever had a link in either direction.</summary>
    public bool HasBeenLinked { get; set; }

    public UnreachableAddressLogState UnreachableReport { get; set; }

    /// <summary>
    /// The time until which being unreachable causes no warning, because the peer is restarting after a graceful leave
    /// or has not started yet. In milliseconds of the monotonic clock.
    /// </summary>
    public long SuppressWarningUntil { get; set; } = long.MinValue;

    /// <summary>
    /// An unanswered dial whose warning was suppressed. It is kept for a later warning, because a link reports the lack
    /// of an answer only once.
    /// </summary>
    public Link? UnansweredDial { get; set; }

    /// <summary>
    /// The link that was already up when the application last asked to connect to this address, and the number of the
    /// probe sent to confirm that the link still works.
    /// </summary>
    public (Link Link, long Question) LastConnectRequest { get; set; }

    /// <summary>The connect calls that are waiting for this address to be linked or to refuse the link.</summary>
    public List<ICompletion<ConnectResult>> Callers { get; } = [];

    /// <summary>True if any of the given sources wants the address.</summary>
    public bool IsWantedBy(PeerSource sources) => (Sources & sources) != 0;

    /// <summary>True if the link leads to this address, whichever side dialled it.</summary>
    public bool IsReachedBy(Link link) =>
        ReferenceEquals(this, link.Target) || Address.Equals(link.Address)
            || (ServedBy != 0 && ServedBy == link.Node?.Incarnation && Address.SystemText == link.Address?.SystemText);

    /// <summary>
    /// True if the peer may already have closed this link when a connect was last requested. That is possible until the
    /// peer acknowledges the probe that was sent with the request.
    /// </summary>
    public bool WasRequestedAfterClose(Link link) =>
        ReferenceEquals(LastConnectRequest.Link, link) && link.Probes.AckedCount < LastConnectRequest.Question;

    /// <summary>True if the given peer id or address refers to this dialled address.</summary>
    public bool IsNamed(string id, FloodAddress? address) =>
        Id == id || LinkedAs == id || (address is not null && Address.Equals(address));

    public void SetAnswer(DialAnswer answer, long now) =>
        (Answer, RefusingSince) = (answer, answer.Outcome == DialOutcome.Refused ? RefusingSince ?? now : null);

    /// <summary>Records a new dial.</summary>
    public void Dial(Link link) => (_dialled, ServedBy) = (link, 0);

    /// <summary>Records that the dialled link is up.</summary>
    public void OnUp(string peerId)
    {
        (Reported, LinkedAs) = (null, peerId);
        CompleteCallers(new Connected(peerId));
    }

    /// <summary>Completes all waiting callers.</summary>
    public void CompleteCallers(ConnectResult outcome)
    {
        foreach (var caller in Callers) caller.Complete(outcome);
        Callers.Clear();
    }
}
