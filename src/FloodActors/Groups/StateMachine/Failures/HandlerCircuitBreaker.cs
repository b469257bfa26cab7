using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Reacts to consecutive handler failures. If many different messages fail, it assumes an outage and opens the circuit,
/// so that only trial messages start; users see <see cref="GroupState.Paused"/>. If messages fail only on this member,
/// it assumes that the member is broken. The member then goes on standby, and the others take its partitions.
/// </summary>
internal sealed class HandlerCircuitBreaker(GroupContext context, DeliveryAttemptTracker attempts)
{
    private const int StandbyAfterMessages = 8;
    private const int StandbyAfterFailures = 5;
    private const long StandbyAfterMs = 5_000;
    private const int MaxStandbyDoublings = 4;
    private const long FirstProbeIntervalMs = 250;
    private const long MaxFirstAttemptProbeIntervalMs = 1_000;

    /// <summary>The multiples of the golden ratio, modulo 1, always fall into the largest gap that is left.</summary>
    private const double ProbeStride = 0.618_033_988_75;

    /// <summary>How many untried messages one successful probe admits, although the circuit opens again.</summary>
    private const int FirstAttemptsPerSuccess = 1_000;

    /// <summary>How many untried messages a success lets through for each failed message that preceded it.</summary>
    private const int FirstAttemptsPerFailure = 64;

    private const int ProbesNearSuccess = 8;

    private readonly HashSet<MessageId> _failing = [];
    private readonly HashSet<MessageId> _failingOnlyHere = [];
    private int _failuresOnlyHere;
    private long _firstFailureOnlyHereAt;
    private long _lastProbeAt;
    private int _probes;
    private long _spreadProbes; // never reset, so that the next open circuit tries other messages
    private long _newestAtProbe = -1; // the position of the newest untried message when probes last looked
    private (long UpTo, int Count) _allowance;
    private bool _probesAtOnce; // from the success that last closed the circuit until the next probe
    private (long Position, int Probes) _nearSuccess;
    private bool _isFailingElsewhere; // another member has failed since the last success on another member
    private long _standbySince;
    private long _standbyUntil;
    private long _noStandbyBefore = long.MinValue;
    private int _stays;
    private bool _isStandbyForStuckCalls;

    public bool IsOpen => _failing.Count >= context.Policy.PauseAfterFailures;

    /// <summary>
    /// The time of the first handler failure in the current series of failures; null if there is no such series.
    /// </summary>
    public long? FailingSince { get; private set; }

    public FailureText LastReason { get; private set; } = new("", "");

    public void OnSuccess(long position, long startedAt = 0)
    {
        if (IsOpen) (_probesAtOnce, context.LastFinishedPosition) = (true, position);
        // A call that started before the first failure may only have preceded an outage.
        if (startedAt >= FailingSince)
            Allow(IsOpen ? FirstAttemptsPerSuccess : _failing.Count * FirstAttemptsPerFailure);
        // A success shows that the handler works again, so its earlier failures are no longer reported. That does not
        // hold for a singleton task, which can return normally just because its token was cancelled.
        // SingletonFailureTracker decides when such a task works again.
        if (!context.Definition.IsSingleton) context.UnresolvedFailures.Resolve();
        OnIdle();
        ClearEvidence();
        _stays = 0;
    }

    public void OnFailureElsewhere() => _isFailingElsewhere = true;

    /// <summary>
    /// Notes a success on another member. If it follows a failure there, the bad messages are not this member's fault.
    /// The call's start time is unknown, so it counts as the weakest evidence.
    /// </summary>
    public void OnSuccessElsewhere()
    {
        if (_isFailingElsewhere) Allow(FirstAttemptsPerFailure);
        _isFailingElsewhere = false;
    }

    /// <summary>
    /// Cuts a long standby short once a singleton task works on another member, which keeps it when this one returns.
    /// </summary>
    public void OnTaskWorksElsewhere() =>
        _standbyUntil = Math.Min(_standbyUntil, _standbySince + context.Timeouts.StandbyMs);

    /// <summary>Notes that a failed message has succeeded, which suggests an outage and not bad messages.</summary>
    public void OnRecovered() => _allowance.Count /= 2;

    /// <summary>
    /// Whether an untried message may start although the circuit is open. A success between failures suggests bad
    /// messages and not an outage, so some of the messages that were waiting then get their first attempts.
    /// </summary>
    public bool Allows(WorkItem item) => !item.IsRetry && _allowance.Count > 0 && item.Position <= _allowance.UpTo;

    public void OnFailure(MessageId id, AttemptHistory history, string reason, Exception? error = null)
    {
        FailingSince ??= context.Now;
        if (_failing.Count < context.Policy.PauseAfterFailures && _failing.Add(id)) _lastProbeAt = context.Now;
        OnLocalFailure(id, history, reason, error);
    }

    /// <summary>Notes a failure that suggests no outage, but may show that this member is broken.</summary>
    public void OnLocalFailure(MessageId id, AttemptHistory history, string reason, Exception? error)
    {
        LastReason = FailureText.Of(reason, error);
        context.UnresolvedFailures.OnFailure(id);
        if (history.HasFailedElsewhere) return;
        if (_failingOnlyHere.Count < StandbyAfterMessages) _failingOnlyHere.Add(id);
        if (_failuresOnlyHere++ == 0) _firstFailureOnlyHereAt = context.Now;
    }

    /// <summary>
    /// Forgets the recent handler failures, which closes the circuit. Called, for example, when the member has no
    /// messages left to handle.
    /// </summary>
    public void OnIdle()
    {
        _failing.Clear();
        _probes = 0;
        FailingSince = null;
    }

    /// <summary>Forgets all failures during a pause, because no call can show whether their cause lasts.</summary>
    public void OnPaused()
    {
        OnIdle();
        ClearEvidence();
        context.UnresolvedFailures.Resolve();
        _standbyUntil = context.Now;
    }

    /// <summary>
    /// Whether a trial message may start while the circuit is open. Retries back off exponentially, so that an outage
    /// uses up few attempts. New messages are tried more often, so that a run of poison messages does not block the
    /// rest for long.
    /// </summary>
    public bool MayProbe(bool isRetry)
    {
        if (!isRetry && _probesAtOnce) return true;
        var limit = isRetry ? (long)context.Policy.Backoff.Max.TotalMilliseconds : MaxFirstAttemptProbeIntervalMs;
        return context.Now - _lastProbeAt >= Math.Min(limit, FirstProbeIntervalMs << Math.Min(_probes, 20));
    }

    /// <summary>
    /// Chooses the untried message to probe with. A batch of bad messages looks like an outage, so the probes take the
    /// newest message and the oldest, and then spread evenly over the queue. Every fourth takes a new arrival, if there
    /// is one. After a message inside the queue has succeeded on any member, a few probes try its neighbours.
    /// </summary>
    public WorkItem ChooseProbe()
    {
        var untried = context.Queues.FirstAttempts.ToList();
        var newest = untried.MaxBy(item => item.Position)!;
        var hasArrived = newest.Position > _newestAtProbe;
        if (_probes % 4 == 0) _newestAtProbe = newest.Position;
        if (!_probesAtOnce && (_probes == 0 || (_probes % 4 == 0 && hasArrived))) return newest;
        var success = context.LastFinishedPosition;
        if (success != _nearSuccess.Position) _nearSuccess = (success, ProbesNearSuccess);
        if (_probesAtOnce || (untried.Exists(item => item.Position < success) && _nearSuccess.Probes-- > 0))
            return untried.MinBy(item => Math.Abs(item.Position - success))!;
        var fraction = _probes == 1 ? 0 : ++_spreadProbes * ProbeStride % 1;
        return untried.OrderBy(item => item.Position).ElementAt((int)(fraction * untried.Count));
    }

    /// <summary>Notes that a message starts while the circuit is open.</summary>
    public void OnProbe(bool isRetry)
    {
        if (!MayProbe(isRetry))
        {
            _allowance.Count--;
            return;
        }
        _probesAtOnce = false;
        (_lastProbeAt, _probes) = (context.Now, _probes + 1);
    }

    /// <summary>
    /// Decides whether this member is on standby, where it leaves its partitions to the other members. Returns true if
    /// the member has just entered or left standby.
    /// </summary>
    /// <param name="hasReplacement">Tells whether another member could take the partitions.</param>
    /// <param name="areCallsStuck">Whether messages are waiting because the running handler calls do not
    /// return.</param>
    /// <param name="failingForMs">How long every handler call has failed; null if the last one succeeded.</param>
    public bool Tick(Func<bool> hasReplacement, bool areCallsStuck, long? failingForMs)
    {
        var now = context.Now;
        if (!context.IsOnStandby)
        {
            // A member whose handler has failed for a long time gives up its partitions even if the same messages
            // failed on other members too. Those failures may date from an outage that is over.
            var hasFailedForLong = failingForMs >= 2 * context.Timeouts.StandbyMs;
            if (now < _noStandbyBefore || !(areCallsStuck || hasFailedForLong || HasEvidence()) || !hasReplacement())
                return false;
            var doublings = HasEvidence() ? Math.Min(_stays++, MaxStandbyDoublings) : 0;
            // The standby ends early if the same messages fail on the members that take them over. Forget messages that
            // have already failed elsewhere, because those failures may date from an outage that is over.
            _failingOnlyHere.RemoveWhere(id => attempts.Find(id)?.HasFailedElsewhere == true);
            (_standbySince, _standbyUntil) = (now, now + (context.Timeouts.StandbyMs << doublings));
            (context.IsOnStandby, _isStandbyForStuckCalls) = (true, areCallsStuck);
            return true;
        }
        var isCleared = !_isStandbyForStuckCalls && HaveOthersFailedToo();
        var isNeeded = !hasReplacement();
        var isOver = _isStandbyForStuckCalls ? !areCallsStuck : now >= _standbyUntil;
        if (!isCleared && !isNeeded && !isOver) return false;
        // Do not give up the partitions again soon. In an outage the handler fails on every member, and the members
        // would keep passing the partitions around.
        if (isCleared || isNeeded) _noStandbyBefore = now + (2 * context.Timeouts.StandbyMs);
        ClearEvidence();
        OnIdle();
        context.IsOnStandby = false;
        return true;
    }

    private void Allow(int count)
    {
        // With a single attempt, a wrong guess would dead-letter every message that it lets through.
        if (context.Policy.MaxAttempts == 1) return;
        // Weaker evidence does not replace an allowance that still covers a waiting message.
        if (count < _allowance.Count && context.Queues.PeekFirstAttempt()?.Position <= _allowance.UpTo) return;
        _allowance = (context.Queues.NewestPosition, Math.Min(count, FirstAttemptsPerSuccess));
    }

    private bool HasEvidence() => _failingOnlyHere.Count >= StandbyAfterMessages
        || (_failuresOnlyHere >= StandbyAfterFailures && context.Now - _firstFailureOnlyHereAt >= StandbyAfterMs
            && context.Queues.WithWork.Overlaps(context.Queues.Startable));

    /// <summary>
    /// Whether any message that failed on this member has since failed on another member too, and none of those
    /// messages has been finished.
    /// </summary>
    private bool HaveOthersFailedToo()
    {
        var haveFailed = false;
        foreach (var id in _failingOnlyHere)
        {
            if (context.Finished.Contains(id)) return false;
            haveFailed |= attempts.Find(id)?.HasFailedElsewhere == true;
        }
        return haveFailed;
    }

    private void ClearEvidence()
    {
        _failingOnlyHere.Clear();
        _failuresOnlyHere = 0;
    }
}
