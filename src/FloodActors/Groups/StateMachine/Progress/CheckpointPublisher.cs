namespace FloodActors.Groups;

/// <summary>
/// Decides when this member writes its checkpoint (its status and the ids of the group's finished messages), and when
/// it removes the checkpoints of former members. An idle member writes nothing.
/// </summary>
/// <remarks>
/// Keyed values resolve conflicts by last writer wins. With one key for the whole group, a new member with an empty
/// store would overwrite the group's progress, so each member has its own key. Every checkpoint reaches every node,
/// so the members of a large group write less often, and leave each completion to the member that handled the message.
/// </remarks>
internal sealed class CheckpointPublisher(
    GroupContext context, MessageOutcomeRecorder outcomes, GroupFailureDetector detector)
{
    /// <summary>
    /// If more checkpoints of former members than this pile up, as in a crash loop, they are removed sooner.
    /// </summary>
    private const int MaxSuperseded = 16;

    /// <summary>
    /// The approximate limit on checkpoint traffic, in bytes per millisecond. A larger checkpoint is written less
    /// often.
    /// </summary>
    private const int BytesPerMs = 16;

    private readonly Dictionary<ulong, OtherMemberCheckpoint> _foreign = [];
    private GroupStatus? _written;
    private long _writtenAt;
    private long _nextWriteAt = long.MinValue;
    private long? _pendingResumePosition;
    private bool _mustWrite;

    /// <summary>The log before this position is covered by a checkpoint that has been written.</summary>
    public long ResumePosition { get; private set; }

    public bool IsWriting => _pendingResumePosition is not null;

    public void StartAt(long position) => ResumePosition = position;

    public void OnForeign(ulong member, MessageId version) =>
        _foreign[member] = new OtherMemberCheckpoint(version, context.Now);

    public void OnRemoved(ulong member)
    {
        if (member == context.Self.Id) _mustWrite = true;
        else _foreign.Remove(member);
    }

    public void OnWritten(bool isAccepted)
    {
        if (isAccepted && _pendingResumePosition is { } position) ResumePosition = position;
        _pendingResumePosition = null;
        _mustWrite |= !isAccepted;
        foreach (var foreign in _foreign.Values)
            if (isAccepted && foreign.IsInPendingWrite) foreign.SupersededAt ??= context.Now;
    }

    public bool IsDue => !IsWriting && context.Now >= _nextWriteAt;

    /// <summary>Writes this member's checkpoint if a change is due to be published.</summary>
    /// <param name="status">The member's status, which other nodes read from the checkpoint.</param>
    /// <param name="oldestNeeded">The position of the oldest message or record that is not finished.</param>
    /// <param name="isFinal">Whether the member is about to stop.</param>
    /// <param name="hasOwnWork">Whether any unfinished message belongs to this member.</param>
    public void Write(GroupStatus status, long oldestNeeded, bool isFinal, bool hasOwnWork = true)
    {
        _nextWriteAt = context.Now + context.Timeouts.CheckpointIntervalMs;
        var hasUnmerged = ExpireSuperseded();
        if (!_mustWrite && !isFinal && !IsChangeDue(status, hasUnmerged, hasOwnWork))
        {
            if (outcomes.UncoveredSince is null) ResumePosition = oldestNeeded;
            return;
        }
        (_written, _writtenAt, _mustWrite, _pendingResumePosition) = (status, context.Now, false, oldestNeeded);
        outcomes.OnCovered();
        foreach (var foreign in _foreign.Values) foreign.IsInPendingWrite = true;
        var finished = context.Finished.Ranges.Encode();
        _nextWriteAt += finished.Length / BytesPerMs;
        context.Driver.WriteCheckpoint(finished, status);
    }

    /// <summary>
    /// Spaces the writes so that a busy group of any size writes about one checkpoint per second in total. Changes of
    /// the member's state are published four times as fast.
    /// </summary>
    private bool IsChangeDue(GroupStatus status, bool hasUnmerged, bool hasOwnWork)
    {
        if (_written is not { } written) return true;
        var (elapsed, interval) = (context.Now - _writtenAt, context.Timeouts.CheckpointIntervalMs);
        var spacing = interval * (detector.Reachable.Count / 2);
        // Only a member with a problem waits for the result of a round, so a healthy task writes none.
        var isResultAwaited = status.HasRoundFailed != written.HasRoundFailed && status.OtherMembersProblems.Count > 0;
        if (hasUnmerged || isResultAwaited || status.State != written.State || status.Generation != written.Generation
            || !status.Problems.SequenceEqual(written.Problems))
            return elapsed >= spacing / 4;
        // A singleton task has no progress, and its in-flight count changes with every handler call.
        if (elapsed < spacing || context.Definition.IsSingleton) return false;
        // Other nodes show the highest lag that any member reports, so only the members with work report a rise.
        return outcomes.HasOwnProgress || context.Now - outcomes.UncoveredSince >= spacing + (2 * interval)
            || status.InFlight != written.InFlight || status.Lag < written.Lag || status.DueUnixMs != written.DueUnixMs
            || (status.Lag > written.Lag && hasOwnWork) || OwnFailures(status) != OwnFailures(written)
            || status.PassedOverByGuess != written.PassedOverByGuess
            || (status.OldestWaitingSince != written.OldestWaitingSince
                && (hasOwnWork || written.OldestWaitingSince is not null));

        static long OwnFailures(GroupStatus status) => status.Members.Sum(one => one.IsSelf ? one.Failed : 0);
    }

    /// <summary>
    /// Removes former members' checkpoints some time after they were merged into this member's. Returns true if one has
    /// not been merged yet.
    /// </summary>
    private bool ExpireSuperseded()
    {
        var hasUnmerged = false;
        var grace = _foreign.Count > detector.Reachable.Count + MaxSuperseded
            ? context.Timeouts.CheckpointIntervalMs : context.Timeouts.CheckpointGraceMs;
        foreach (var (member, foreign) in _foreign)
        {
            if (detector.Reachable.ContainsKey(member)) continue;
            hasUnmerged |= foreign.SupersededAt is null;
            if (!(context.Now - Math.Max(foreign.SupersededAt ?? context.Now, foreign.ReadAt) >= grace)) continue;
            _foreign.Remove(member);
            context.Driver.ExpireCheckpoint(member, foreign.Version);
        }
        return hasUnmerged;
    }

    private sealed class OtherMemberCheckpoint(MessageId version, long readAt)
    {
        public MessageId Version { get; } = version;

        public long ReadAt { get; } = readAt;

        public bool IsInPendingWrite { get; set; }

        public long? SupersededAt { get; set; }
    }
}
