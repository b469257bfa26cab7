using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Owns the positions of non-durable subscribers across graceful restarts. A node receives messages before its
/// subscribers start and after they stop. A subscriber therefore either resumes where the previous run has left it, or
/// starts later and gets a loss notice. This class only decides; <see cref="Subscribers"/> delivers.
/// </summary>
/// <remarks>
/// A run loads the previous positions from its store or a peer. Each new subscriber calls <see cref="Claim"/>. During
/// the shutdown, the run records where each subscriber stops, and passes on those positions and the unclaimed ones.
/// </remarks>
internal sealed partial class RestartPositions(
    FloodLog log, StoredLog storedLog, KeyMap keys, SharedNodeContext shared, SubscribedTopicTable topics)
{
    /// <summary>
    /// The startup lasts at least this long after the node or its host has started, or a subscriber has resumed,
    /// because nothing reports when background services and actors have subscribed.
    /// </summary>
    public const int StartupGraceMs = 2000;

    /// <summary>
    /// Subscribers that may be new extend the startup by at most this long. A trickle of new clients would otherwise
    /// keep it open, and each of them would receive everything since the restart.
    /// </summary>
    private const int MaxUncertainExtensionMs = 25_000;

    /// <summary>The pattern of all topics.</summary>
    private const string AllTopics = ">";

    private readonly Dictionary<(string, string), SubscriberPosition> _previous = [];
    private readonly HashSet<(string Subject, string Identity)> _endedDuringStartup = [];
    private long _startupEndMs = StartupGraceMs; // uptime
    private long _unextendedEndMs = StartupGraceMs;
    private bool _hasRunBefore;
    private bool _isHosted;
    private int _openStartups; // the periods after the node's and the host's start can overlap

    /// <summary>The point at which this run began, after the log and the keys were restored.</summary>
    public SubscriptionStartPoint RunStart { get; private set; } = new(0, 0, 0);

    /// <summary>
    /// True once the application has waited for the initial sync. Later subscriptions exclude the history.
    /// </summary>
    public bool HasAwaitedSync { get; set; }

    /// <summary>
    /// The oldest position that is kept for subscribers which have yet to start. Appends never wait for those
    /// subscribers, because the publisher may be a service that must start first.
    /// </summary>
    public long ReservedFrom => _openStartups > 0 || (_previous.Count > 0 && IsStarting)
        ? Math.Max(log.First, RunStart.Position) : long.MaxValue;

    /// <summary>True while new subscribers resume. A startup that the shutdown interrupts never ends.</summary>
    public bool IsStarting => _openStartups > 0 || shared.UptimeMs < _startupEndMs;

    public void BeginStartup()
    {
        _isHosted = true;
        _openStartups++;
        shared.PendingWork |= PendingWork.RecomputeRetention;
    }

    public void EndStartup()
    {
        if (!IsStopping) _openStartups--;
        _unextendedEndMs = Math.Max(_unextendedEndMs, shared.UptimeMs);
    }

    /// <summary>
    /// Matches a new subscriber with the previous run. Without a point to resume at, the subscriber starts as it has
    /// requested, and <see cref="LossOf"/> then counts what it has skipped.
    /// </summary>
    public (RestartClaim Claim, ResumePoint? ResumeAt) Claim(SubscriptionDescription description)
    {
        var skipsHandled = (description.Resumes || HasAwaitedSync) && !description.Replay;
        var claim = new RestartClaim(description) { SkipsHandled = skipsHandled };
        Match(claim);
        claim.MayResume = description.Resumes && IsStarting && !HasAwaitedSync
            && !_endedDuringStartup.Contains(claim.Previous?.Key ?? (description.Subject, SubscriberIdentity.Any))
            && !_stopped.ContainsKey((description.Subject, description.Identity!));
        ExtendStartup(claim, shared.Now);
        return (claim, description.IsRegistered || ShouldResume(claim) ? ResumePointOf(claim) : null);
    }

    /// <summary>
    /// If the subscriber has resumed, gives the next one <see cref="StartupGraceMs"/> from now, subject to
    /// <see cref="MaxUncertainExtensionMs"/>. A startup that has ended does not reopen, because the node has released
    /// the messages that it kept.
    /// </summary>
    public void ExtendStartup(RestartClaim? claim, long now)
    {
        if (!IsStarting || claim is not { HasReturned: true, MayResume: true }) return;
        // The limit is for a trickle of new clients that resume from a saved position. It is not needed once no
        // subscriber of that position is absent, because no further client can then claim it.
        var limit = claim.IsCertain || claim.Previous!.AbsentCount == 0 || _openStartups > 0
            ? long.MaxValue : _unextendedEndMs + MaxUncertainExtensionMs;
        _startupEndMs = Math.Max(_startupEndMs, Math.Min(limit, now - shared.StartedAt + StartupGraceMs));
    }

    /// <summary>Records that a peer knows an earlier run of this node. Returns false if that was known.</summary>
    public bool OnRememberedByPeer()
    {
        if (_hasRunBefore) return false;
        return _hasRunBefore = true;
    }

    /// <summary>
    /// True if the subscriber may resume and has claimed a previous position. A hosted node that has run before
    /// requires no position, because a killed process records none.
    /// </summary>
    public bool ShouldResume(RestartClaim claim) =>
        claim.MayResume && (claim.HasReturned || (_isHosted && _hasRunBefore));

    /// <summary>Finds a subscriber's position from the previous run, and counts the subscriber as returned.</summary>
    private void Match(RestartClaim claim)
    {
        if (claim.Description is not { Identity: { } identity, Subject: var subject }) return;
        claim.Previous = FindPrevious(subject, identity);
        claim.HasReturned = claim.Previous?.AbsentCount > 0;
        if (claim.HasReturned) AddAbsent(claim.Previous!, -1);
    }

    /// <summary>Adds the previous run's position to that of subscribers which stopped before it arrived.</summary>
    private void Match(SubscriberPosition stopped)
    {
        if (FindPrevious(stopped.Subject, stopped.Identity) is { } previous)
        {
            AddAbsent(previous, -Math.Min(stopped.AbsentCount, previous.AbsentCount));
            // The messages that arrived before the subscription are still owed to it.
            var hasSkipped = previous.Point.Position < stopped.UnresumedStart;
            if (hasSkipped) stopped.Point = stopped.Point.Min(previous.Point);
            stopped.HasLoss |= previous.HasLoss || (hasSkipped && previous.Point.Position < log.First);
            stopped.Handled = previous.Handled;
        }
        if (stopped.Point.Position == ResumePoint.NoBacklog) topics.Watch(stopped.Subject).WithoutBacklog.Add(stopped);
    }

    private SubscriberPosition? FindPrevious(string subject, string identity) =>
        _previous.GetValueOrDefault((subject, identity))
        ?? _previous.GetValueOrDefault((subject, SubscriberIdentity.Any));

    private void AddAbsent(SubscriberPosition previous, int count)
    {
        previous.AbsentCount += count;
        if (previous is { Identity: not SubscriberIdentity.Any, MayBeRenamed: true })
            _previous[(previous.Subject, SubscriberIdentity.Any)].AbsentCount += count;
    }

    private ResumePoint ResumePointOf(RestartClaim claim)
    {
        var (description, previous) = (claim.Description, claim.Previous);
        // A recorded position may lie after the start of the run, because the messages before it have other topics.
        var latest = previous is null || description.Replay ? RunStart.Position : log.Next;
        var from = new ResumePoint(latest, RunStart.KeyChange).Min(previous?.Point);
        // A subscriber without a position of its own may be one that a failed start never created.
        return description.Resumes && previous?.Identity != description.Identity
            ? from.Min(_previous.GetValueOrDefault((AllTopics, SubscriberIdentity.Unknown))?.Point) : from;
    }
}
