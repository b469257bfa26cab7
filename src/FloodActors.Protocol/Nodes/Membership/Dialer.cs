using FloodActors.Log;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// Keeps an outbound link to each address that a <see cref="PeerSource"/> wants, redialling with backoff and reporting
/// unreachable peers. No other class adds or removes a dialled address.
/// </summary>
internal sealed class Dialer(NodeServices node)
{
    /// <summary>
    /// How long an address that has never answered may be unreachable without a warning. This allows for nodes that are
    /// started one by one.
    /// </summary>
    internal const long StartupGraceMs = 3 * 60_000;

    /// <summary>
    /// The reason with which an unneeded link is closed. Peers compare this text, so it must not change: unlike other
    /// disconnects, this one does not stop a peer from dialling a configured address.
    /// </summary>
    public const string ReleaseReason = "no longer neighbours among the members";

    private readonly List<DialledAddress> _targets = [];
    private bool _isStopped;

    public List<DialledAddress> Targets => _targets;

    public ExpectedMembers Expected => field ??= new ExpectedMembers(node, _targets);

    /// <summary>The number of callers that wait for a connect result.</summary>
    public int CallerCount => _targets.Sum(target => target.Callers.Count);

    /// <summary>
    /// The time until which the dialler has no address to redial or to report as unreachable, unless a link changes
    /// first.
    /// </summary>
    public long IdleUntil
    {
        get
        {
            var until = long.MaxValue;
            foreach (var target in _targets)
            {
                if (target.UnansweredDial is not null || target.Callers.Count > 0) return 0;
                if (target.Current is null && LinkTo(target) is null) until = Math.Min(until, target.NotBefore);
            }
            return until;
        }
    }

    /// <summary>Dials an address now, and again whenever the link is lost.</summary>
    public void Connect(string text, string? peerId, ICompletion<ConnectResult>? answer)
    {
        if (_isStopped)
        {
            answer?.Complete(new ConnectRefused(LinkEnd.Leaving, node.LeavingReason));
            return;
        }
        if (!FloodAddress.TryResolve(text, node.Address, out var address, out var problem))
        {
            Refuse(text, LinkEnd.Failure, $"cannot dial '{UntrustedTextSanitizer.Escape(text)}': {problem}", answer);
            return;
        }
        var target = Find(address.Text);
        if (target is null)
        {
            if (address.Equals(node.Address))
            {
                Refuse(text, LinkEnd.Self, $"'{text}' is this node itself", answer);
                return;
            }
            if (peerId is not null && _targets.Find(t => t.Id == peerId) is { } taken)
            {
                Refuse(
                    text, LinkEnd.IdTaken,
                    $"the peer id '{peerId}' is taken by {taken.Address}: give each peer its own id", answer);
                return;
            }
            if (_targets.Count >= node.Settings.MaxPeers)
            {
                Refuse(
                    text, LinkEnd.TooManyPeers,
                    $"{node.Name} already has {_targets.Count} peer addresses (flood.max-peers)", answer);
                return;
            }
            _targets.Add(target = new DialledAddress(address, peerId));
            Expected.RestartWait();
        }
        else if (peerId is not null && target.Id != peerId)
        {
            var known = target.Id is null ? "without an id" : $"with the id '{target.Id}'";
            Refuse(text, LinkEnd.IdTaken, $"{address} is already a peer {known}: disconnect it first", answer);
            return;
        }
        target.Sources |= PeerSource.Application;
        if (LinkTo(target) is { } link)
        {
            target.LastConnectRequest = (link, link.Probes.Request());
            node.State.Shared.PendingWork |= PendingWork.ProbeLinks;
        }
        else if (target.Current is null) Dial(target);
        if (answer is not null) target.Callers.Add(answer);
    }

    public DialledAddress? Find(string address) => _targets.Find(target => target.Address.Text == address);

    /// <summary>Returns the addresses that any of the given sources wants, oldest first.</summary>
    public List<string> WantedBy(PeerSource sources) =>
        [.. _targets.Where(target => target.IsWantedBy(sources)).Select(target => target.Address.Text)];

    /// <summary>Dials an address until the source releases it. Returns null, or why it cannot be dialled.</summary>
    public PeerRefused? Want(PeerSource source, string text)
    {
        if (_isStopped) return null;
        if (!FloodAddress.TryResolve(text, node.Address, out var address, out var problem))
            return new PeerRefused(text, problem, LinkEnd.Failure);
        if (Find(address.Text) is not { } target)
        {
            if (_targets.Count >= node.Settings.MaxPeers)
                return new PeerRefused(
                    text, "this node dials too many addresses (flood.max-peers)", LinkEnd.TooManyPeers);
            _targets.Add(target = new DialledAddress(address, null) { HasBeenLinked = Expected.IsMet(address.Text) });
            if (source == PeerSource.Cluster) Expected.RestartWait();
            if (LinkTo(target) is null) Dial(target);
        }
        target.Sources |= source;
        return null;
    }

    /// <summary>
    /// Stops dialling an address, unless another source wants it. A link that the other node has dialled stays up.
    /// </summary>
    public void Release(PeerSource source, string text)
    {
        if (!FloodAddress.TryResolve(text, node.Address, out var address, out _)
            || Find(address.Text) is not { } target) return;
        target.Sources &= ~source;
        if (target.Sources != PeerSource.None) return;
        Remove(other => other == target, ReleaseReason);
        if (target.Current is { } link) LinkTable.End(link, LinkEnd.Disconnected, ReleaseReason);
        // Stop retaining messages for a lost peer. Seeds are exempt, because they also release an address temporarily,
        // to limit the number of dials.
        if (source != PeerSource.Seeds
            && node.State.Peers.FirstOrDefault(peer => !peer.Connected && peer.Id == target.LinkedAs) is { } lost)
            node.State.Forget(lost);
    }

    /// <summary>
    /// Stops dialling a peer that has asked to disconnect, unless the application has called <see cref="Connect"/>
    /// since. A peer that has only released the link does not overrule the application.
    /// </summary>
    public void OnDisconnectRequested(Link link, string reason) => Remove(
        target => target.IsReachedBy(link) && !target.WasRequestedAfterClose(link)
            && !(target.IsWantedBy(PeerSource.Application) && reason == ReleaseReason),
        reason);

    /// <summary>Handles a dial that has gone unanswered for a while. Returns true if an event was raised.</summary>
    public bool OnDialUnanswered(Link link)
    {
        if (link is not { HasEnded: false, Target: { } target }) return false;
        // Forget an earlier dial's rejection, because this dial got no answer. The transport reports nothing new while
        // its connection stays open, as it does to a frozen process.
        if (target.Answer.Outcome == DialOutcome.Answered) target.SetAnswer(new(DialOutcome.Failed), node.At.Now);
        ReadAnswer(target);
        if (target.UnreachableReport == UnreachableAddressLogState.Warned) return false;
        var (hint, isFault) = node.Driver.DiagnoseUnreachable(link);
        // A seed that advertises another address is no fault if the node dials that address instead.
        isFault &= target.IsWantedBy(PeerSource.Application) || SeedAliases.UsableAddress(node, target) is null;
        target.UnansweredDial = !isFault && node.At.Now < target.SuppressWarningUntil ? link : null;
        if (target.UnansweredDial is not null) return false;
        // The peer may have dialled this node in the meantime.
        if (LinkTo(target) is not null) return false;
        if (target.UnreachableReport == UnreachableAddressLogState.Logged)
        {
            target.UnreachableReport = UnreachableAddressLogState.Warned;
            node.Driver.OnStillUnreachable(target.Address, hint);
            return false;
        }
        var mayBeStarting = !target.HasBeenLinked && !isFault;
        target.UnreachableReport =
            mayBeStarting ? UnreachableAddressLogState.Logged : UnreachableAddressLogState.Warned;
        if (mayBeStarting) (target.UnansweredDial, target.SuppressWarningUntil) = (link, node.At.Now + StartupGraceMs);
        node.Raise(new PeerUnreachable(target.Address.Text, hint) { MayBeStarting = mayBeStarting });
        return true;
    }

    /// <summary>Records what the transport has found at each address that has not answered a hello yet.</summary>
    public void ReadAnswers()
    {
        foreach (var target in _targets) ReadAnswer(target);
    }

    /// <summary>
    /// Redials the unlinked addresses whose backoff has elapsed, and reports those that remain unreachable.
    /// </summary>
    public void Redial()
    {
        if (_isStopped) return;
        foreach (var target in _targets)
        {
            if (target.Current is null && node.At.Now >= target.NotBefore && LinkTo(target) is null) Dial(target);
            if (target.UnansweredDial is not { } silent) continue;
            target.UnansweredDial = null;
            if (ReferenceEquals(silent, target.Current)) OnDialUnanswered(silent);
        }
    }

    /// <summary>Completes the connect calls that wait for this link's peer, whichever node opened the link.</summary>
    public void CompleteCallers(Link link)
    {
        foreach (var target in _targets)
        {
            if (!target.IsReachedBy(link)) continue;
            (target.HasBeenLinked, target.UnreachableReport, target.SuppressWarningUntil) =
                (true, UnreachableAddressLogState.None, long.MinValue);
            target.SetAnswer(default, node.At.Now);
            CompleteCallers(target, link);
        }
    }

    /// <summary>
    /// Suppresses "unreachable" warnings for a while about a peer that shut down gracefully, whichever node opened the
    /// link. A learned address may stay in a DNS cache, although its peer will not return.
    /// </summary>
    public void OnLeft(Link link)
    {
        foreach (var target in _targets.Where(target => target.IsReachedBy(link)))
            target.SuppressWarningUntil =
                node.At.Now + Math.Max(node.Settings.PeerGraceMs, target.IsLearned ? StartupGraceMs : 0);
    }

    /// <summary>
    /// Handles a request for a link from an address that is waiting to be redialled because its node left.
    /// <para>
    /// A repeated hello of the ended dial may have reached the restarted node. If this node's dials win ties, that node
    /// then holds its own link back for a dial that no longer exists, so the address is redialled without the backoff.
    /// </para>
    /// </summary>
    public void OnHello(FloodAddress address, ulong incarnation)
    {
        if (node.Self.Incarnation < incarnation
            && _targets.Find(one => one.HasLeft && one.Address.Equals(address)) is { } target
            && LinkTo(target) is null) Dial(target);
    }

    /// <summary>Decides whether and when to redial after a dialled link has ended.</summary>
    public void OnGone(DialledAddress target, Link link)
    {
        // A short-lived link does not reset the backoff, because the same cause may end the next link.
        if (link.WasUp && node.At.Now - link.UpAt >= node.Settings.RedialMax.TotalMilliseconds) target.Attempts = 0;
        target.NotBefore = node.At.Now + node.Settings.RedialWaitMs(target.Attempts++, node.Driver.Random());
        if (link.End.Cause is LinkEnd.Duplicate && LinkTo(target) is not null) return;
        if (link.WasUp || link.End.Cause == LinkEnd.Timeout || !link.End.IsRefusal) return;
        target.SetAnswer(new DialAnswer(DialOutcome.Answered), node.At.Now);
        var refused = new ConnectRefused(link.End.Cause, link.End.Reason);
        target.CompleteCallers(refused);
        // Stop dialling an address that turned out to be this node's own. Every other refusal may go away, so it is
        // retried.
        if (link.End.Cause is LinkEnd.Self) _targets.Remove(target);
        if (target.Reported == link.End.Cause) return;
        target.Reported = link.End.Cause;
        node.Raise(new PeerRefused(target.Id ?? target.Address.Text, link.End.Reason, link.End.Cause));
    }

    /// <summary>Stops dialling the matching addresses and completes their callers.</summary>
    public int Remove(Predicate<DialledAddress> which, string reason) => _targets.RemoveAll(target =>
    {
        if (!which(target)) return false;
        target.CompleteCallers(new ConnectRefused(LinkEnd.Disconnected, reason));
        // Cancel a dial that is still in progress. If another link to the address has just been closed, the dial would
        // otherwise succeed and reconnect the peer.
        if (target.Current is { IsUp: false } dial) LinkTable.End(dial, LinkEnd.Disconnected, reason);
        return true;
    });

    /// <summary>Stops all dialling because the node is leaving.</summary>
    public void Stop()
    {
        _isStopped = true;
        foreach (var target in _targets)
            target.CompleteCallers(new ConnectRefused(LinkEnd.Leaving, node.LeavingReason));
        _targets.Clear();
    }

    /// <summary>Removes a caller that has stopped waiting.</summary>
    public void RemoveCaller(object answer)
    {
        foreach (var target in _targets) target.Callers.RemoveAll(a => ReferenceEquals(a, answer));
    }

    /// <summary>Fails all callers because the node has stopped.</summary>
    public void FailAll(string why)
    {
        foreach (var target in _targets)
            foreach (var answer in target.Callers) answer.Abort(why);
        _targets.Clear();
    }

    private void Refuse(string text, LinkEnd cause, string reason, ICompletion<ConnectResult>? answer)
    {
        reason = UntrustedTextSanitizer.EscapeMessage(reason);
        node.Raise(new PeerRefused(text, reason, cause));
        answer?.Complete(new ConnectRefused(cause, reason));
    }

    /// <summary>
    /// A node that learns addresses verifies each one, because two of them may lead to the same actor system. That
    /// system would read only one of the two connections, and lose every message on the other.
    /// </summary>
    private void Dial(DialledAddress target) => target.Dial(
        node.Links.Dial(target, verifiesAddress: node.Settings.Seeds.Count > 0 || Expected.Directory is not null));

    private void ReadAnswer(DialledAddress target)
    {
        if (target.Current is { WasUp: false } link
            && node.Driver.AnswerOf(link) is { Outcome: not DialOutcome.Unknown } answer)
            target.SetAnswer(answer, node.At.Now);
    }

    /// <summary>Finds the link to an address, whichever side dialled it, and completes the waiting callers.</summary>
    private Link? LinkTo(DialledAddress target)
    {
        foreach (var link in node.Links.All)
        {
            if (!link.IsUp || !target.IsReachedBy(link)) continue;
            CompleteCallers(target, link);
            return link;
        }
        return null;
    }

    /// <summary>
    /// Tells the waiting connect calls that the peer is connected. If the link was already up when they were made, the
    /// peer must first acknowledge a probe (a no-op record), because it may be closing the link.
    /// </summary>
    private static void CompleteCallers(DialledAddress target, Link link)
    {
        if (target.Callers.Count > 0 && !target.WasRequestedAfterClose(link))
            target.CompleteCallers(new Connected(link.Peer!.Id));
    }
}
