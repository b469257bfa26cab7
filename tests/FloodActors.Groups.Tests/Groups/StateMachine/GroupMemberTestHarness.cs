using FloodActors.Groups.Records;
using FloodActors.Topics;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Runs one <see cref="GroupMemberStateMachine"/> under virtual time, for tests of single rules. Each record that the
/// member appends is delivered back to it at once, and the test acts as the handler and as all other members.
/// </summary>
internal sealed class GroupMemberTestHarness : IGroupDriver
{
    private const int StepMs = 20;

    private readonly Queue<Action> _pending = new();
    private readonly List<LogEntry> _log = [];
    private readonly Dictionary<MessageId, int> _copiedAttempts = [];
    private readonly GroupDefinition _definition;
    private ulong _lastNumber;

    public GroupMemberTestHarness(
        DeliveryPolicy? policy = null, string[]? voters = null, bool isSingleton = false, ulong id = 1,
        GroupTimeouts? timeouts = null)
    {
        Self = new Member(id, $"node{id}");
        _definition = new GroupDefinition(isSingleton ? null : "jobs", "group", "", voters ?? []);
        Member = new GroupMemberStateMachine(
            Self, _definition, policy ?? new DeliveryPolicy(), timeouts ?? new(), this, now: 0);
    }

    public Member Self { get; }

    public GroupMemberStateMachine Member { get; }

    public long Now { get; private set; }

    public List<GroupMessage> Records { get; } = [];

    public List<MessageHandlerInvocation> Calls { get; } = [];

    public List<GroupDiagnosticEvent> Events { get; } = [];

    public int CheckpointWrites { get; private set; }

    public byte[] LastCheckpoint { get; private set; } = [];

    public MemberReport LastReport { get; private set; } = new(InFlight: 0);

    /// <summary>The other members that the presence service lists.</summary>
    public List<ReachableMember> Others { get; } = [];

    public LeaseVote? LastVote { get; private set; }

    public bool HasRoomForDeadLetterValues { get; set; } = true;

    public bool HasSilentNodes { get; set; }

    /// <summary>Ends each call at once with this result. Null leaves the call running.</summary>
    public Func<MessageHandlerInvocation, HandlerCallResult?> Handler { get; set; } = _ => null;

    public Action<GroupMessage>? OnAppended { get; set; }

    public long ClockSkewMs { get; init; }

    /// <summary>The number of messages that the member has loaded into its window so far.</summary>
    public int LoadedCount { get; private set; }

    /// <summary>How often the member has asked for the route of a message.</summary>
    public int RouteCount { get; private set; }

    public long UnixTimeMs => 1_800_000_000_000 + Now + ClockSkewMs;

    public IEnumerable<string> Problems =>
        Events.Where(report => report.Kind == GroupDiagnosticEventKind.ProblemStarted).Select(report => report.Text);

    public ReachableMember? Advertisement { get; private set; }

    /// <summary>The member's message type. If it is set, every message has a sibling type.</summary>
    public string? TypeName { get; set; }

    public TypeSet Types { get; init; } = TypeSet.Empty;

    /// <summary>The name of every message's type. Without a <see cref="TypeName"/>, that type is unknown.</summary>
    public string? UnhandledType { get; init; }

    public HandlerRoute? RouteOf(object payload)
    {
        RouteCount++;
        var outcome = TypeName is null ? TypeOutcome.Undecodable : TypeOutcome.PassOver;
        return (TypeName ?? UnhandledType) is null ? HandlerRoute.Plain : new(new TypeDecision(outcome, UnhandledType));
    }

    public MessageId Publish(ulong keyHash = 0, long ageMs = 0)
    {
        var id = new MessageId(7, ++_lastNumber);
        Read(new LogEntry(_log.Count, id, From: null, ageMs >= 3_000, keyHash == 0 ? _lastNumber : keyHash, Size: 100)
        {
            AgeMs = ageMs,
        });
        return id;
    }

    public void Publish(MessageId contentId, MessageId sequenceId) =>
        Read(new LogEntry(_log.Count, contentId, From: null, IsLate: false, 1UL, 100) { SequenceId = sequenceId });

    /// <summary>Uses up a sequence number of the producer, for a message that does not reach this node.</summary>
    public MessageId SkipNumber() => new(7, ++_lastNumber);

    /// <summary>Leaves a hole in the log, as a message of an unstored topic does.</summary>
    public void SkipPosition() => _log.Add(default);

    public void Receive(Member author, GroupMessage record, bool isFromThisStore = false)
    {
        Read(new LogEntry(_log.Count, new MessageId(8, (ulong)_log.Count), null, IsLate: false, Payload: null, 0));
        Member.OnRecord(author, record, _log.Count - 1, isFromThisStore);
    }

    /// <summary>Adds another group member that acknowledges every partition assignment.</summary>
    public Member AddResponsiveMember(ulong id)
    {
        var other = new Member(id, $"node{id}");
        Others.Add(new ReachableMember(other, _definition.Rule, IsActive: true));
        OnAppended += record =>
        {
            if (record is View view && Others.Exists(one => one.Member == other))
                Receive(other, new ViewAck(view.Id, _definition.Rule, default, HasLeft: false));
        };
        return other;
    }

    public GroupMemberTestHarness Run(long durationMs)
    {
        for (var end = Now + durationMs; Now < end; Now += StepMs)
        {
            Member.Advance(Now);
            if (Now % 200 == 0)
            {
                Member.OnPresence(new PresenceSnapshot(
                    [.. Others, .. Advertisement is { } own ? [own] : Array.Empty<ReachableMember>()], _ => true,
                    HasSilentNodes));
            }
            Member.OnLogEnd(new PeerSyncSnapshot(IsCaughtUp: true, [], []));
            Member.Tick();
            while (_pending.TryDequeue(out var input))
            {
                input();
                Member.Tick();
            }
        }
        return this;
    }

    /// <summary>Lets time pass without a call into the member, as a paused process does.</summary>
    public void Pause(long durationMs) => Now += durationMs;

    public void End(MessageHandlerInvocation call, HandlerCallOutcome outcome) =>
        Member.OnCallEnded(call, new HandlerCallResult(outcome));

    public ulong? KeyHashOf(object payload, HandlerRoute? route)
    {
        LoadedCount++;
        return (ulong)payload;
    }

    public void Append(GroupMessage record)
    {
        Records.Add(record);
        _pending.Enqueue(() =>
        {
            Receive(Self, record, isFromThisStore: true);
            OnAppended?.Invoke(record);
        });
    }

    public void Flush(long ticket) => _pending.Enqueue(() => Member.OnFlushed(ticket, isDurable: true));

    public void RequestBacklog() => _pending.Enqueue(() =>
    {
        if (Member.BacklogRequest is not var (from, before, maxCount)) return;
        var range = _log.GetRange((int)from, (int)Math.Min(before - from, maxCount));
        Member.OnBacklog(range.FindAll(entry => entry.Payload is not null), from + range.Count);
    });

    public void Advertise(string? rule, bool isActive) =>
        Advertisement = rule is null ? null : new ReachableMember(Self, rule, isActive);

    public void WriteCheckpoint(byte[] finished, GroupStatus status)
    {
        (CheckpointWrites, LastCheckpoint) = (CheckpointWrites + 1, finished);
        LastReport = new(status.InFlight) { Problems = status.Problems, HasRoundFailed = status.HasRoundFailed };
        _pending.Enqueue(() => Member.OnCheckpointWritten(isAccepted: true));
    }

    public void CopyDeadLetter(DeadLetterWriteRequest copy)
    {
        _copiedAttempts[copy.Id] = copy.Attempts;
        _pending.Enqueue(() => Member.OnDeadLetterCopied(copy.Id, 1));
    }

    public void ReplicateDeadLetter(ReplicatedDeadLetter letter)
    {
        var attempts = _copiedAttempts.GetValueOrDefault(letter.Id, 1);
        if (HasRoomForDeadLetterValues)
            _pending.Enqueue(() => Member.OnDeadLetterValue(letter, "", attempts, 1UL));
        else _pending.Enqueue(() => Member.OnDeadLetterReplicationRefused(letter.Id));
    }

    public void Start(MessageHandlerInvocation call)
    {
        Calls.Add(call);
        if (Handler(call) is { } result) _pending.Enqueue(() => Member.OnCallEnded(call, result));
    }

    public void SendVote(LeaseVote vote) => LastVote = vote;

    public void Report(GroupDiagnosticEvent report) => Events.Add(report);

    // The tests observe these outputs through the state machine's own objects, or have no other node to receive them.
    void IGroupDriver.Cancel(MessageHandlerInvocation call) => Assert.True(call.IsCancelled);

    void IGroupDriver.SendHeartbeat() => Assert.True(HasSilentNodes);

    void IGroupDriver.ExpireCheckpoint(ulong member, MessageId version) => Assert.NotEqual(Self.Id, member);

    void IGroupDriver.RetainFrom(long position) => Assert.InRange(position, 0, _log.Count);

    void IGroupDriver.DeleteDeadLetterCopy(MessageId id) => Assert.DoesNotContain(id, Member.DeadLetterIds);

    void IGroupDriver.RemoveReplicatedDeadLetter(MessageId id) => Assert.DoesNotContain(id, Member.DeadLetterIds);

    private void Read(LogEntry entry)
    {
        _log.Add(entry);
        Member.OnLogEntry(entry);
    }
}
