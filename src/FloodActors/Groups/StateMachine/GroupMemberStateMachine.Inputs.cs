using System.Globalization;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <content>The methods through which the driver passes in recovered state, log entries, replicated checkpoints and
/// dead letters, and the reachability of other members.</content>
internal sealed partial class GroupMemberStateMachine
{
    /// <summary>
    /// The highest plausible generation number of a partition assignment. Generations are derived from the wall clock,
    /// so a higher number is corrupt.
    /// </summary>
    private const long MaxViewNumber = 1L << 62;

    /// <summary>
    /// A generation number is also accepted if it exceeds the current one by at most this much, so that a rebalance is
    /// possible even at the limit.
    /// </summary>
    private const long MaxViewStep = 1L << 32;

    private long _adoptBefore;
    private bool _hasOwnHistory; // whether an earlier member has joined the group on this node's store
    private long _lastLinkedAt;
    private long _nextOverdueCheckAt;

    /// <summary>
    /// Resumes after a restart from the last log record that the group's previous member on this node wrote. Must be
    /// called before any other input.
    /// </summary>
    /// <param name="predecessor">The id of the member that wrote the record.</param>
    /// <param name="resumePosition">The log position from which to read, as stored in the record.</param>
    /// <param name="isCheckpointed">
    /// False for a record of an earlier build, which stored its progress only as that position. The member then reads
    /// the whole log once, and marks the messages before the position as finished.
    /// </param>
    public void Resume(ulong predecessor, long resumePosition, bool isCheckpointed)
    {
        _context.Predecessors.Add(predecessor);
        _hasOwnHistory = true;
        if (!isCheckpointed && !_context.Definition.IsSingleton) (_adoptBefore, resumePosition) = (resumePosition, 0);
        _loader.StartAt(resumePosition);
        _checkpoints.StartAt(resumePosition);
    }

    /// <summary>
    /// Loads an entry from the dead-letter table in this node's store. Called at startup, before the log is read.
    /// </summary>
    public void RestoreDeadLetterCopy(
        MessageId id, string reason, int attempts, long? position, ulong? keyHash, long? sinceUnixMs = null) =>
        _deadLetters.Restore(id, reason, attempts, position, keyHash, sinceUnixMs);

    /// <summary>Receives the next message of the node's log, whatever its topic.</summary>
    public void OnLogEntry(in LogEntry entry)
    {
        if (entry.Payload is not null) _outcomes.OnMessageRead(entry.Id, entry.SequenceId);
        _loader.OnHead(entry);
        _deadLetters.Head = entry.Position;
    }

    /// <summary>
    /// Receives a range of sequence numbers of messages in topics that the group does not consume. Such messages need
    /// not reach <see cref="OnLogEntry"/>. The caller need not call <see cref="Advance"/> or <see cref="Tick"/> for
    /// this input.
    /// </summary>
    public void OnOtherTopic(ulong origin, ulong first, ulong last) => _loader.OnOtherTopic(origin, first, last);

    /// <summary>
    /// Receives the node's notice that it may have missed messages, which may belong to the group's topic.
    /// </summary>
    public void OnMessagesMissed(long count) => _status.OnMessagesMissed(count);

    /// <summary>
    /// Receives a control record that a member of this group, including this member, wrote to the log. Called after
    /// <see cref="OnLogEntry"/> for the same message. The exception is the partition assignment that is restored after
    /// <see cref="Resume"/>, which is passed without its log entry.
    /// </summary>
    /// <exception cref="InvalidDataException">The record is implausible, and has been ignored.</exception>
    public void OnRecord(Member author, GroupMessage record, long position, bool isFromThisStore)
    {
        var number = record switch { View view => view.Id.Number, ViewAck ack => ack.View.Number, _ => 0 };
        GroupMessageCodec.Require(IsPlausible(number), "the view number is out of range");
        var isOwn = author.Id == _context.Self.Id;
        if (!isOwn && isFromThisStore)
        {
            if (record is not (RetryRequested or WorkCompleted or CancellationRequested or DelayEnded))
                _context.Predecessors.Add(author.Id);
            _hasOwnHistory |= record is MemberJoined or Records.View or ViewAck;
        }
        else if (!isOwn && HasJoined && !_loader.IsReplaying)
        {
            _detector.OnRecord(author, record);
        }
        // Only these record types show that their author is a working member of the group. Retry requests and queries
        // also come from tools, and from members without partitions.
        if (record is Records.View or ViewAck or WorkCompleted or WorkDeadLettered or AttemptsRecorded)
        {
            var before = View;
            _attempts.OnOrphaned(_coordinator.OnRecord(author, record), _loader.Head);
            if (!ReferenceEquals(View, before)) ViewPosition = position;
        }
        if (record is RetryRequested retry && !_context.Definition.IsSingleton)
            foreach (var request in retry.Requests) _deadLetters.OnRetryRequested(request, position);
        if (!isOwn) OnForeignRecord(author, record, position);
    }

    /// <summary>
    /// Receives a request to cancel a postponed message. The driver has found the request in the message's mirror, a
    /// replicated copy that keeps the message after retention has deleted it from the log. Retention may have deleted
    /// the request too, so <c>long.MaxValue</c> stands in for the request's log position.
    /// </summary>
    public void OnMirrorCancelled(MessageId id) => _canceller.OnRequested(id, long.MaxValue);

    /// <summary>
    /// Called when the driver has read the log to its end. Joins the group once the node has caught up.
    /// </summary>
    public void OnLogEnd(PeerSyncSnapshot links)
    {
        _loader.OnLogEnd(links);
        if (links.HasBacklog) _coordinator.OnBacklog();
        if (HasJoined || _coordinator.HasLeft) return;
        var (now, patience) = (_context.Now, _context.Timeouts.AbsentPeerMs);
        // The timeout for unreachable peers does not run while the store is stale, because finished work would repeat.
        if (links.Synced.Count + links.Syncing.Count > 0 || links.IsStale) _lastLinkedAt = now;
        // A new node has nothing to resume, and would only start a second group beside the running one. A view
        // that was copied from a peer does not show that this node was a member.
        if (links.IsNewcomer && (View is null || !_hasOwnHistory)) return;
        // The wait for a peer's sync counts from the last old message, however long the history is.
        _joinWaitBeganAt = Math.Max(_joinWaitBeganAt, _loader.LastLateAt);
        // Join when the node has caught up. Keep waiting while a peer is connected and sending history, but give up on
        // unreachable peers after a timeout.
        var isReady = links.IsCaughtUp
            ? links.Syncing.Count == 0 || now - _joinWaitBeganAt >= patience : now - _lastLinkedAt >= patience;
        if (!isReady) return;
        _coordinator.Join();
        PassOverQueuedSiblings();
        _context.Records.Send(new MemberJoined(_context.Definition.Rule));
    }

    /// <summary>
    /// Receives the messages that the driver read from the log for <see cref="BacklogRequest"/>. The read stopped
    /// before position <paramref name="next"/>.
    /// </summary>
    public void OnBacklog(IReadOnlyList<LogEntry> entries, long next) => _loader.OnBacklog(entries, next);

    /// <inheritdoc cref="UnfinishedMessageLoader.OnPayloads"/>
    public void OnPayloads(IReadOnlyList<LogEntry> entries) => _loader.OnPayloads(entries);

    public void OnPresence(PresenceSnapshot presence) => _detector.OnPresence(presence);

    public void OnHeartbeat(ulong member) => _detector.OnHeartbeat(member);

    public void OnVote(LeaseVote vote) => _coordinator.Quorum?.OnVote(vote);

    /// <summary>Receives the operator's pause, or null when it has been ended or has expired.</summary>
    public void OnPause(GroupPause? pause)
    {
        if (pause == _context.Pause) return;
        _context.Pause = pause;
        var end = pause?.Until?.ToString("u", CultureInfo.InvariantCulture) ?? "it is resumed";
        _context.Report(
            GroupDiagnosticEventKind.PauseChanged,
            pause is null ? "The pause has ended" : $"An operator has paused the work until {end}");
    }

    /// <summary>
    /// Receives the stored cron schedule of the recurring job that this group runs. Other groups have none.
    /// </summary>
    public void OnJobSchedule(JobScheduleDto schedule) => _status.JobSchedule = schedule;

    public void OnCheckpoint(
        ulong member, MessageId version, MessageIdRangeSet finished, long generation, MemberReport report)
    {
        if (member == _context.Self.Id) return;
        if (!_context.Definition.IsSingleton) _outcomes.OnCheckpoint(finished);
        if (IsPlausible(generation)) _coordinator.OnGeneration(generation);
        _checkpoints.OnForeign(member, version);
        if (report.Handled > _context.Reports.GetValueOrDefault(member)?.Handled) _context.UnresolvedFailures.Resolve();
        _context.Reports[member] = report;
    }

    /// <inheritdoc cref="MemberTypePolicy.OnCheckpoint"/>
    public void OnMemberType(Member member, string? type, bool isStopped, TypeSet? types = null) =>
        _context.Types.OnCheckpoint(member, type, isStopped, types ?? TypeSet.Empty);

    /// <inheritdoc cref="MemberTypePolicy.OnGuessCount"/>
    public void OnGuessCount(long count) => _context.Types.OnGuessCount(count);

    /// <summary>Receives the progress that the group had when it was deleted.</summary>
    public void OnDeletedProgress(MessageIdRangeSet finished) => _outcomes.OnCheckpoint(finished);

    public void OnCheckpointRemoved(ulong member)
    {
        _checkpoints.OnRemoved(member);
        _context.Reports.Remove(member);
        _context.Types.OnMemberRemoved(member);
    }

    public void OnCheckpointWritten(bool isAccepted) => _checkpoints.OnWritten(isAccepted);

    public void OnDeadLetterValue(ReplicatedDeadLetter value, string reason, int attempts, object payload) =>
        _deadLetters.OnValue(value, reason, attempts, payload);

    public void OnDeadLetterValueRemoved(MessageId id) => _deadLetters.OnValueRemoved(id);

    public void OnDeadLetterCopied(MessageId id, ulong? keyHash) => _deadLetters.OnCopied(id, keyHash);

    /// <summary>Called when the driver could not copy a dead letter, because it did not find the message.</summary>
    /// <param name="id">The message.</param>
    /// <param name="isStoreFailing">Whether the message may turn up when the store works again.</param>
    public void OnDeadLetterMissing(MessageId id, bool isStoreFailing) =>
        _deadLetters.OnCopyFailed(id, !isStoreFailing);

    private bool IsPlausible(long viewNumber) =>
        viewNumber <= Math.Max(MaxViewNumber, (View?.Id.Number ?? 0) + MaxViewStep);

    /// <summary>
    /// Whether another member's report of finished messages proves that its handler has succeeded. Such a report is
    /// also written for a discarded dead letter, and for a message that is skipped because of its type. It therefore
    /// counts only if it names no dead letter, and this member has never skipped a message. <see cref="OnCheckpoint"/>
    /// detects successes exactly, from a counter, but later.
    /// </summary>
    private bool ShowsSuccess(WorkCompleted record) => _context.Types.PassedOver == 0
        && !record.Ids.Concat(record.ContentIds).Any(_deadLetters.Contains);

    private void OnForeignRecord(Member author, GroupMessage record, long position)
    {
        var hasMessages = !_context.Definition.IsSingleton;
        switch (record)
        {
            case WorkCompleted { Outcomes: { Count: > 0 } outcomes } completed
                when hasMessages && outcomes.Values.All(one => one.Kind == MessageOutcomeKind.Cancelled):
                // All messages in this record were cancelled, which does not show whether the handler works. Unlike the
                // case below, this case therefore reports no success to the circuit breaker or to UnresolvedFailures.
                _outcomes.OnCompleted(completed);
                break;
            case WorkCompleted completed when hasMessages:
                if (_context.UnresolvedFailures.HasFailures && ShowsSuccess(completed))
                    _context.UnresolvedFailures.Resolve();
                _outcomes.OnCompleted(completed);
                // A message that is passed over for its type also gets this record, although no handler has succeeded.
                if (_context.Types.PassedOver == 0) _breaker.OnSuccessElsewhere();
                break;
            case WorkDeadLettered deadLettered when hasMessages:
                _outcomes.OnDeadLettered(deadLettered, isOwn: false);
                break;
            case AttemptsRecorded recorded when hasMessages:
                foreach (var attempt in recorded.Attempts) _attempts.OnRecord(attempt);
                if (recorded.Attempts.Any(one => one.State == AttemptState.Failed)) _breaker.OnFailureElsewhere();
                break;
            case CancellationRequested request when hasMessages:
                _canceller.OnRequested(request.Id, position);
                break;
            case CancellationIgnored ignored:
                _canceller.OnIgnored(ignored.Id, author.Id);
                break;
            case DelayEnded ended when hasMessages:
                _attempts.EndDelay(ended.Id);
                break;
            case MemberStarting:
                _coordinator.OnStarting(author);
                break;
            // A member that has not joined is still reading history, whose authors may be long gone.
            case TypesAnnounced announced when HasJoined:
                _context.Types.OnAnnounced(author, announced.Types);
                break;
            case MemberJoined or Records.View or ViewAck:
                _coordinator.OnProgress();
                break;
            case AssignmentProbe probe when HasJoined && !IsStopped:
                if (probe.AsksForLoad) _sharer.OnProbe(author.Id, probe);
                else _coordinator.OnProbe(author.Id, probe);
                break;
            case AssignmentProbeReply reply:
                if (IsPlausible(reply.Generation)) _coordinator.OnGeneration(reply.Generation);
                _coordinator.OnProbeReply(author.Id, reply);
                _sharer.OnProbeReply(author.Id, reply);
                break;
            case OverdueMessagesQuery query when query.Owner == _context.Self.Id && hasMessages:
                AnswerOverdue(query);
                break;
        }
    }

    /// <summary>
    /// Returns true if a message must be skipped although no checkpoint lists it as finished. That applies to dead
    /// letters, and to messages that an earlier build has already handled.
    /// </summary>
    private bool TryDismiss(LogEntry entry, HandlerRoute? route)
    {
        var isAdopted = entry.Position < _adoptBefore;
        if (_deadLetters.Contains(entry.Id) || (isAdopted && _deadLetters.HasCopyOf(entry.Id)))
            _deadLetters.OnMessageFound(entry);
        else if (isAdopted) _outcomes.Adopt(entry.Id);
        else return TryPassOver(entry, route);
        return true;
    }

    /// <summary>
    /// Finishes the siblings that were queued before this member joined. Any member can do that, so they need not
    /// wait for their owner.
    /// </summary>
    private void PassOverQueuedSiblings()
    {
        var siblings = _context.Queues.Items.Where(item => item is { Route.IsSibling: true, IsHeld: false }).ToList();
        foreach (var item in siblings)
            if (_context.Types.TryPassOver(item.Route))
                _outcomes.Complete(item.Id, item.SequenceId, new(MessageOutcomeKind.PassedOver));
    }

    /// <summary>
    /// Finishes a sibling without queueing it, so that it never waits for a busy or paused handler. A sibling is queued
    /// if a checkpoint cannot list it, if this member does not know the other members yet, or if a successor wants it.
    /// </summary>
    private bool TryPassOver(LogEntry entry, HandlerRoute? route)
    {
        if (!HasJoined || entry.SequenceId.Low == 0 || route is not { IsSibling: true }
            || _context.Types.MustHold(route) || !_context.Types.TryPassOver(route))
            return false;
        // The owner writes a completion record, because another node's copy of the message may have another number.
        if (_coordinator.Owned.Contains(PartitionSet.PartitionOf(PartitionSet.KeyHashOf(entry.Id))))
            _outcomes.Complete(entry.Id, entry.SequenceId, new(MessageOutcomeKind.PassedOver));
        else _outcomes.Adopt(entry.SequenceId);
        return true;
    }

    /// <summary>
    /// Asks partition owners about messages that have been unfinished for a long time. Retention or a lagging link may
    /// have removed a message from its owner's log, and it would then never be handled.
    /// </summary>
    private void QueryOverdue(View view)
    {
        var (now, age) = (_context.Now, _context.Timeouts.StallMs);
        if (now < _nextOverdueCheckAt || _context.Definition.IsSingleton) return;
        _nextOverdueCheckAt = now + age;
        var overdue = _context.Queues.Items
            .Where(item => now - item.AdmittedAt >= age && !item.IsDeadLetterRetry && IsUnexplained(item))
            .GroupBy(item => view.OwnerOf(item.Partition).Id)
            .Where(owner => owner.Key != _context.Self.Id && _detector.Reachable.ContainsKey(owner.Key));
        foreach (var owner in overdue)
        {
            var ids = owner.OrderBy(item => item.Position).Take(GroupRecordBatcher.MaxBatch).Select(item => item.Id);
            _context.Records.Send(new OverdueMessagesQuery(owner.Key, [.. ids]));
        }

        // An attempt shows that the owner has the message. With content ids, however, the owner may since have finished
        // it under another number, and retention may have deleted the record.
        bool IsUnexplained(WorkItem item) => _attempts.Find(item.Id) is not { } history || Postponed.IsOverdue(item)
            || (item.SequenceId != item.Id && !(history.InheritedRetryAt > now));
    }

    private void AnswerOverdue(OverdueMessagesQuery query)
    {
        if (!HasJoined || _coordinator.HasLeft) return;
        // The log is causally ordered, so the messages that another member asks about precede its query. A message that
        // has not arrived by now never will.
        var hasReadEverything = _loader.Pending == 0 && !_loader.IsSyncing;
        foreach (var id in query.Ids)
        {
            if (_context.Finished.Contains(id))
            {
                _context.Records.AddCompleted(id);
            }
            // A message that has just been dead-lettered has left the queue, although its copy may not be stored yet.
            else if (hasReadEverything && _context.Queues.Find(id) is null && !_deadLetters.Contains(id)
                && !_deadLetters.HasCopyOf(id) && !_deadLetters.IsFull)
            {
                _context.Report(
                    GroupDiagnosticEventKind.DeadLettered,
                    $"Message {id} is dead-lettered, because it belongs to this member but is only in other members' "
                    + "stores. Retry it, and give all nodes the same retention settings");
                _outcomes.DeadLetter(id, GroupDeadLetterTracker.OwnerLacksMessage, attempts: 1);
            }
        }
    }
}
