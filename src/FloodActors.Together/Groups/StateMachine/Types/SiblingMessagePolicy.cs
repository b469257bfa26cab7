namespace FloodActors.Together.Groups;

/// <summary>
/// Decides whether a member may pass over a sibling: a message with a type that none of its handlers receives. That
/// finishes the message for the whole group, so it is not allowed while the types of a running member conflict with
/// this member's. <see cref="AddedTypePolicy"/> covers a member that only adds types.
/// </summary>
/// <remarks>
/// The members' types come from their checkpoints, which also reveal a member that is no longer running. A member that
/// has crashed counts as running until its checkpoint is removed.
/// </remarks>
internal sealed class SiblingMessagePolicy(GroupContext context)
{
    /// <summary>The type name of a member that receives every message.</summary>
    public const string AnyType = "*";

    private const string Advice = "A member passes over other types for the whole group, so register the same "
        + "handlers on all members, or give each type its own group";

    // The running members whose types conflict with this member's, or are unknown.
    private readonly Dictionary<ulong, (string Node, string? Type)> _others = [];
    private bool _hasWarnedOfAdded;
    private bool _hasWarnedOfStopped;
    private bool _hasWarnedOfUnknown;

    /// <summary>Describes a running member that expects another type; null if there is none.</summary>
    public string? Conflict { get; private set; }

    /// <summary>The number of messages that this member has passed over.</summary>
    public long PassedOver { get; private set; }

    /// <summary>Takes the types from a checkpoint. Earlier releases record only a name, or no type.</summary>
    public void OnMember(Member member, string? type, bool isStopped, TypeSet types)
    {
        var own = context.Driver.Types;
        // The handlers of the application's own codecs all have the same name, so only their types tell them apart.
        if (type == context.Driver.TypeName && (own.Count == 0 || types.Count == 0 || own.Overlaps(types))) return;
        if (own.Extends(types))
            WarnOnce(
                ref _hasWarnedOfAdded,
                $"This member expects {Describe(context.Driver.TypeName)}, but the member on {member.Node} has only "
                + $"handled {Describe(type)}. The added handlers do not get the messages that were passed over before "
                + "this member started. If they need those, give them a new group");
        if (own.Covers(types) || types.Covers(own)) return;
        if (isStopped) _others.Remove(member.Id);
        else _others[member.Id] = (member.Node, type);
        if (isStopped && type is not null)
            WarnOnce(
                ref _hasWarnedOfStopped,
                $"This member expects {Describe(context.Driver.TypeName)}, but a stopped member on {member.Node} "
                + $"expected {Describe(type)}. {Advice}");
        // Members that start together can pass over messages before they see each other's checkpoints.
        if (PassedOver > 0 && !isStopped && type is null) WarnOfUnknownType();
        FindConflict();
    }

    public void OnMemberRemoved(ulong member)
    {
        if (_others.Remove(member)) FindConflict();
    }

    /// <summary>Returns whether the caller may finish a sibling without a handler call.</summary>
    public bool TryPassOver()
    {
        if (Conflict is not null) return false;
        if (_others.Count > 0) WarnOfUnknownType();
        PassedOver++;
        return true;
    }

    private static string Describe(string? type) => type == AnyType ? "every type" : $"the type '{type}'";

    private void FindConflict() => Conflict = _others.Values.Where(other => other.Type is not null)
        .Select(other => $"This member expects {Describe(context.Driver.TypeName)}, but the member on {other.Node} "
            + $"expects {Describe(other.Type)}, so messages can be held back or dead-lettered, and earlier ones may "
            + $"have been passed over. {Advice}.")
        .FirstOrDefault();

    private void WarnOfUnknownType() =>
        WarnOnce(ref _hasWarnedOfUnknown, $"The message type of a member with an earlier release is unknown. {Advice}");

    private void WarnOnce(ref bool hasWarned, string text)
    {
        if (hasWarned) return;
        hasWarned = true;
        context.Report(GroupDiagnosticEventKind.TypesDiffer, text);
    }
}
