using System.IO.Hashing;
using System.Runtime.InteropServices;
using Akka.Event;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Groups;

/// <summary>
/// Carries out, on a real node, the side effects that the <see cref="GroupMemberStateMachine"/> requests. It delegates
/// some of them, such as handler calls, to the classes that its constructor receives. The member's lock is held during
/// each <see cref="IGroupDriver"/> call.
/// </summary>
internal sealed class GroupDriver(
    Flood flood, GroupDefinition definition, Member self, GroupHandler handler, PresenceService presence,
    MemberGate gate, GroupRecordQueue records, MemberLogReader reader, HandlerCallExecutor calls,
    MessageCopyStore copies, NameConflictDetector nameConflicts, GroupTelemetry telemetry, ILoggingAdapter log)
    : IGroupDriver
{
    /// <summary>
    /// The TTL of a published vote, which requests or grants a quorum lease. The TTL can be short, because a vote is
    /// useless once the lease has expired.
    /// </summary>
    private static readonly TimeSpan VoteLifetime = TimeSpan.FromMinutes(1);

    private readonly FloodTopic<GroupValueDto> _values = GroupValueDto.TopicOf(flood);
    private readonly FloodTopic<VoteRecord> _votes = flood.Topic(VoteRecord.Topic, VoteJsonContext.Default.VoteRecord);
    private bool _isCheckpointRejected;

    public long UnixTimeMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public IPostponedMessageStore PostponedStore => copies;

    public string? TypeName => handler.TypeName;

    public TypeSet Types => handler.Types;

    public HandlerRoute RouteOf(object payload) => handler.RouteOf((FloodMessage)payload);

    public void WarnOfGuess(HandlerRoute route) => handler.WarnOfGuess(route, definition.Topic!);

    public ulong? KeyHashOf(object payload, HandlerRoute? route = null) =>
        handler.KeyHashOf((FloodMessage)payload, route ?? handler.RouteOf((FloodMessage)payload));

    public void Append(GroupMessage record) => records.Add(GroupMessageCodec.Encode(Envelope(), record));

    public void Flush(long ticket) => records.AddFlush(Envelope(), ticket);

    public void RequestBacklog() => reader.Wake();

    public void SendVote(LeaseVote vote) => Send(VoteRecord.Of(definition.Id, vote));

    public void SendHeartbeat() => Send(VoteRecord.Heartbeat(definition.Id, self));

    public void Advertise(string? rule, bool isActive) => presence.Describe(own => rule is null
        ? WithoutSelf(own)
        : own with { ListsRetrying = true, ControlsJobs = true, Shares = [.. WithoutSelf(own).Shares,
            new GroupMembershipDto(definition.Id, self.Id, rule, isActive)
            {
                PausedSince = gate.Member.Pause?.Since.ToUnixTimeMilliseconds() ?? 0, JobSchedule = handler.JobSchedule,
            }] });

    public void WriteCheckpoint(byte[] finished, GroupStatus status)
    {
        var checkpoint = new CheckpointDto(
            self.Id, self.Node, finished, (int)status.State, status.Generation,
            status.Members.Sum(member => member.IsSelf ? member.Partitions : 0), status.InFlight, status.Lag,
            definition.Voters, status.Problems)
        {
            StartFrom = handler.StartFrom == default ? null : handler.StartFrom, DueUnixMs = status.DueUnixMs,
            TypeName = handler.TypeName, Types = handler.Types.Encode(), Guessed = status.PassedOverByGuess,
            Handled = gate.Member.Handled, Failed = gate.Member.Failed, OldestWaitingSince = status.OldestWaitingSince,
            Application = nameConflicts.Application, Handlers = nameConflicts.ClassHashes,
            HasRoundFailed = status.HasRoundFailed,
        };
        var key = ConsumerGroupKeyFormat.Checkpoint(definition.KeyHash, self.Id);
        // A singleton task removes its checkpoint when it stops, because it has no progress to preserve.
        var writing = definition.IsSingleton && status.State == GroupState.Stopped
            ? _values.RemoveAsync(key)
            : _values.AppendAsync(
                new GroupValueDto(definition.Name) { Topic = definition.Topic, Checkpoint = checkpoint },
                new AppendOptions { Key = key, Lifetime = GroupValueWriter.CheckpointLifetime(flood.Settings) });
        _ = gate.Guard(gate.EnterAfterAsync(writing, OnCheckpointWritten));
    }

    public void ExpireCheckpoint(ulong member, MessageId version) =>
        _ = gate.Guard(_values.ExpireAsync(ConsumerGroupKeyFormat.Checkpoint(definition.KeyHash, member), version));

    public void RetainFrom(long position) => _ = gate.Guard(RetainFromAsync(position));

    public void CopyDeadLetter(DeadLetterWriteRequest copy) => copies.Copy(copy);

    public void DeleteDeadLetterCopy(MessageId id) => copies.DeleteCopy(id);

    public void ReplicateDeadLetter(ReplicatedDeadLetter letter) => copies.Replicate(letter);

    public void RemoveReplicatedDeadLetter(MessageId id) => copies.RemoveReplicated(id);

    public void Start(MessageHandlerInvocation call) => calls.Start(call);

    public void Cancel(MessageHandlerInvocation call) => calls.Cancel(call);

    public void OnJobCancelled(MessageId id, object? payload) => handler.OnJobCancelled(id, (FloodMessage?)payload);

    public void OnJobFailed(MessageId id, object? payload, string reason) =>
        handler.OnJobFailed(id, (FloodMessage?)payload, reason);

    public void Report(GroupDiagnosticEvent report)
    {
        if (report.Kind == GroupDiagnosticEventKind.DeadLettered) telemetry.OnDeadLettered();
        if (report.Kind == GroupDiagnosticEventKind.DeadLetterEvicted) telemetry.OnEvicted(report.Count);
        if (report.RepeatsWarning) return;
        if (report.Kind is GroupDiagnosticEventKind.ProblemStarted or GroupDiagnosticEventKind.RelocationRefused
            or GroupDiagnosticEventKind.TypesDiffer or GroupDiagnosticEventKind.Interrupted
            or GroupDiagnosticEventKind.DeadLetterEvicted)
            log.Warning("{Text}", report.Text);
        else if (report.Kind == GroupDiagnosticEventKind.ProblemEnded) log.Info("Resolved: {Text}", report.Text);
        else if (report.Kind is GroupDiagnosticEventKind.Yielded or GroupDiagnosticEventKind.PauseChanged
            or GroupDiagnosticEventKind.JobCancelled)
            log.Info("{Text}", report.Text);
        else log.Error(report.Error, "{Text}", report.Text);
    }

    /// <summary>
    /// Appends a <see cref="MemberStarting"/> record to the log. A member joins its group only when its node has caught
    /// up with its peers, and the record lets members that start at the same time learn of each other before then.
    /// </summary>
    public async Task AnnounceStartAsync()
    {
        var starting = GroupMessageCodec.Encode(Envelope(), new MemberStarting());
        var result = await GroupMessageDto.TopicOf(flood).AppendAsync(starting).ConfigureAwait(false);
        if (result is Rejected { Rejection: var rejection })
            throw new InvalidOperationException($"This node cannot join '{definition.Id}': {rejection.Message}");
    }

    /// <summary>Removes this member from the list of members that the node advertises to the other nodes.</summary>
    public Task WithdrawAsync() => presence.PublishAsync(WithoutSelf);

    /// <summary>Saves the position from which the store keeps the log. Returns the reason for a refusal.</summary>
    public Task<string?> SetOffsetAsync(long position) => flood.Invoke(node =>
    {
        var (durable, name, topic) = (node.State.Subscribers.Durable, definition.Name, definition.Topic);
        // The offset may have passed postponed messages. Moving it back would report their part of the log as lost.
        // After a kill, the checkpoint can also point to finished messages that retention has deleted.
        // A group that is new to this store has lost nothing before the start of the log.
        var first = node.State.StoredLog.Oldest;
        var passed = copies.HasCopiedPostponed ? long.MaxValue : first;
        position = Math.Max(position, Math.Min(passed, durable.PositionOf(name, topic, ifUnknown: first)));
        return durable.SetOffset(name, topic, position, isGroup: true);
    });

    private void OnCheckpointWritten(GroupMemberStateMachine member, AppendResult result)
    {
        if (result is Rejected { Rejection: { Reason: not RejectReason.Leaving } rejection } && !_isCheckpointRejected)
            log.Warning("This node rejects the group's checkpoint; retrying: {Reason}", rejection.Message);
        _isCheckpointRejected = result is Rejected;
        member.OnCheckpointWritten(result is Appended);
    }

    private GroupMessageDto Envelope() =>
        new(definition.Id, self.Id, self.Node, gate.Member.ResumePosition,
            gate.Member.ViewPosition) { IsCheckpointed = true };

    /// <summary>
    /// Publishes a lease vote or a heartbeat without checking the result. Both are sent periodically, so the next one
    /// replaces any that is lost.
    /// </summary>
    private void Send(VoteRecord record)
    {
        var key = XxHash3.HashToUInt64(MemoryMarshal.AsBytes($"{record.Name}\n{self.Node}".AsSpan()))
            .ToString("x16", null);
        _ = _votes.AppendAsync(record, new AppendOptions { Key = key, Lifetime = VoteLifetime });
    }

    private async Task RetainFromAsync(long position)
    {
        if (await SetOffsetAsync(position).ConfigureAwait(false) is { } refusal)
            log.Warning("Failed to save the group's retention position in the store: {Reason}", refusal);
    }

    private NodeAdvertisement WithoutSelf(NodeAdvertisement own) =>
        own with { Shares = [.. own.Shares.Where(membership => membership.Id != self.Id)] };
}
