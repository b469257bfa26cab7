using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Compares this member's types with those of the other members, and decides what happens to a message that none of
/// this member's handlers receives.
/// <para>
/// A <i>sibling</i> is a message of another type. Passing over it finishes it for the whole group, so that is not
/// allowed while the types of a running member conflict with this member's.
/// </para>
/// <para>
/// A <i>successor</i> is a member that receives all of this member's types, and further ones, as in a rolling update.
/// This member holds back the messages of those types, and then goes on standby, so that the successors get all
/// partitions and keep the order of each key. The standby begins only with the first held message, because an update
/// need not use the types that it adds.
/// </para>
/// </summary>
/// <remarks>
/// A member announces its types in the log before its application can publish, and repeats them in its checkpoints. A
/// member that has crashed counts as running until its checkpoint is removed.
/// </remarks>
internal sealed class MemberTypePolicy(GroupContext context)
{
    /// <summary>The type name of a member that receives every message.</summary>
    public const string AnyType = "*";

    /// <summary>The reason of a dead letter whose successor has stopped before it handled the message.</summary>
    public const string SuccessorStopped =
        "No running member has a handler for the message's type. Retry the message after you start one.";

    /// <summary>How long a member that has announced its types may take to join, as when it copies a store.</summary>
    internal const long JoinTimeoutMs = 10 * TimeSpan.MillisecondsPerMinute;

    private const string Advice = "A member passes over other types for the whole group, so register the same "
        + "handlers on all members, or give each type its own group";

    // A member leaves this table when it stops or its checkpoint is removed, or else at its JoinDeadline.
    private readonly Dictionary<ulong, MemberTypes> _members = [];
    private readonly HashSet<string> _heldTypes = [];
    private bool _hasSuccessor;
    private bool _hasWarnedOfAdded;
    private bool _hasWarnedOfStopped;
    private bool _hasWarnedOfSuccessor;
    private bool _hasWarnedOfGuess;

    private enum Relation
    {
        /// <summary>The other member receives the same types as this member, or some of them.</summary>
        Covered,
        Successor,
        Conflicting,
    }

    /// <summary>Describes a running member that expects another type; null if there is none.</summary>
    public string? Conflict { get; private set; }

    /// <summary>The number of messages that this member has passed over.</summary>
    public long PassedOver { get; private set; }

    /// <inheritdoc cref="GroupStatus.PassedOverByGuess"/>
    public long PassedOverByGuess { get; private set; }

    /// <summary>Whether this member leaves its partitions to a successor, and starts no calls.</summary>
    public bool IsYielding { get; private set; }

    /// <summary>Whether messages wait for a successor that takes no work.</summary>
    public bool IsWaiting => !IsYielding && _hasSuccessor && context.Queues.Items.Any(item => item.IsHeld);

    private string OwnType => Describe(context.Driver.TypeName);

    public void OnAnnounced(Member member, TypeSet types)
    {
        if (!_members.ContainsKey(member.Id) && types.Extends(context.Driver.Types))
            Set(member.Id, new(member.Node, TypeName: null, types, Relation.Successor, context.Now + JoinTimeoutMs));
    }

    /// <summary>Takes the types from a checkpoint. A stored one may have only a name, or no type.</summary>
    public void OnCheckpoint(Member member, string? type, bool isStopped, TypeSet types)
    {
        var relation = RelationTo(type, types);
        if (type != context.Driver.TypeName && context.Driver.Types.Extends(types))
            WarnOnce(
                ref _hasWarnedOfAdded,
                $"This member expects {OwnType}, but the member on {member.Node} has only handled {Describe(type)}. "
                + "The added handlers do not get the messages that were passed over before this member started. If "
                + "they need those, give them a new group");
        if (isStopped && relation == Relation.Conflicting)
            WarnOnce(
                ref _hasWarnedOfStopped,
                $"This member expects {OwnType}, but a stopped member on {member.Node} expected {Describe(type)}. "
                + Advice);
        if (isStopped) OnMemberRemoved(member.Id);
        else Set(member.Id, new(member.Node, type, types, relation, JoinDeadline: null));
    }

    public void OnMemberRemoved(ulong member)
    {
        if (!_members.Remove(member, out var removed)) return;
        Summarize();
        if (removed.Relation != Relation.Successor || _hasSuccessor) return;
        _heldTypes.Clear();
        WarnOnce(
            ref _hasWarnedOfSuccessor,
            "The last member that handles more types than this one is gone. Waiting messages of those types become "
            + "dead letters, and new ones are passed over or dead-lettered. Start an instance with those handlers, "
            + "unless you removed them on purpose");
    }

    /// <summary>Returns whether the caller may finish a sibling without a handler call.</summary>
    public bool TryPassOver(HandlerRoute? route)
    {
        if (Conflict is not null) return false;
        PassedOver++;
        if (route is not { Decision.MayLoseMessage: true }) return true;
        // The warning waits until now, because a message that is held for a successor is not lost.
        if (!_hasWarnedOfGuess) context.Driver.WarnOfGuess(route);
        _hasWarnedOfGuess = true;
        PassedOverByGuess++;
        return true;
    }

    /// <summary>Continues from a checkpoint's count, whose messages that checkpoint also lists as finished.</summary>
    public void OnGuessCount(long count) => PassedOverByGuess = Math.Max(PassedOverByGuess, count);

    /// <summary>Whether any member with a checkpoint receives a type, even one that is no successor.</summary>
    public bool IsReceivedElsewhere(string type) =>
        _members.Values.Any(member => member.JoinDeadline is null && member.Types.Contains(type));

    /// <summary>Whether another member is known to receive every type that this member receives.</summary>
    public bool AreAllReceivedBy(ulong member)
    {
        if (!_members.TryGetValue(member, out var other)) return false;
        var own = context.Driver.Types;
        return own.Count > 0 && other.Types.Count > 0
            ? other.Types.Covers(own) : other.TypeName == context.Driver.TypeName;
    }

    /// <summary>Returns whether a message must wait for a successor.</summary>
    public bool MustHold(HandlerRoute? route)
    {
        if (!_hasSuccessor || route?.UnhandledType is not { } type || !HasSuccessorFor(type)) return false;
        _heldTypes.Add(type);
        return true;
    }

    /// <summary>Marks a queued message that must wait for a successor. Returns whether it must.</summary>
    public bool TryHold(WorkItem item)
    {
        if (!MustHold(item.Route)) return false;
        return item.IsHeld = true;
    }

    /// <summary>Returns true if this member has just begun to yield.</summary>
    /// <param name="mayOwnPartitions">Tells whether another member could take this member's partitions.</param>
    public bool Tick(Func<ulong, bool> mayOwnPartitions)
    {
        var wasYielding = IsYielding;
        IsYielding = false;
        if (!_hasSuccessor) return false;
        foreach (var (id, member) in _members)
        {
            if (context.Now >= member.JoinDeadline) OnMemberRemoved(id);
            else if (member.Relation == Relation.Successor)
                IsYielding |= _heldTypes.Any(member.Types.Contains) && mayOwnPartitions(id);
        }
        if (wasYielding || !IsYielding) return false;
        context.Report(
            GroupDiagnosticEventKind.Yielded,
            "This member hands its work to the members that also receive the type "
            + $"'{UntrustedTextSanitizer.Escape(_heldTypes.First())}'");
        return true;
    }

    private static string Describe(string? type) => type == AnyType ? "every type" : $"the type '{type}'";

    private Relation RelationTo(string? type, TypeSet types)
    {
        var own = context.Driver.Types;
        if (types.Extends(own)) return Relation.Successor;
        // The handlers of the application's own codecs all have the same name, so only their types tell them apart.
        var isSame = type == context.Driver.TypeName && (own.Count == 0 || types.Count == 0 || own.Overlaps(types));
        return type is null || isSame || own.Covers(types) ? Relation.Covered : Relation.Conflicting;
    }

    private bool HasSuccessorFor(string type) =>
        _members.Values.Any(member => member.Relation == Relation.Successor && member.Types.Contains(type));

    private void Set(ulong id, MemberTypes member)
    {
        var wasSuccessor = _members.GetValueOrDefault(id)?.Relation == Relation.Successor;
        _members[id] = member;
        Summarize();
        if (wasSuccessor || member.Relation != Relation.Successor) return;
        foreach (var item in context.Queues.Items) TryHold(item);
    }

    /// <summary>Caches what each message needs to know of the table.</summary>
    private void Summarize()
    {
        _hasSuccessor = Find(Relation.Successor) is not null;
        Conflict = Find(Relation.Conflicting) is not { } other ? null
            : $"This member expects {OwnType}, but the member on {other.Node} expects {Describe(other.TypeName)}, so "
                + $"messages can be held back or dead-lettered, and earlier ones may have been passed over. {Advice}.";

        MemberTypes? Find(Relation relation) => _members.Values.FirstOrDefault(member => member.Relation == relation);
    }

    private void WarnOnce(ref bool hasWarned, string text)
    {
        if (hasWarned) return;
        hasWarned = true;
        context.Report(GroupDiagnosticEventKind.TypesDiffer, text);
    }

    /// <summary>A member's types. Only a successor that has not written a checkpoint yet has a deadline.</summary>
    private sealed record MemberTypes(
        string Node, string? TypeName, TypeSet Types, Relation Relation, long? JoinDeadline);
}
