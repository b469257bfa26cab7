namespace FloodActors.Together.Groups;

/// <summary>
/// Decides whether a member may pass over a sibling: a message with another type of the hierarchy than the handler's.
/// That finishes the message for the whole group, so it is not allowed while a running member expects another type.
/// </summary>
/// <remarks>
/// The members' types come from their checkpoints, which also reveal a member that is no longer running. A member that
/// has crashed counts as running until its checkpoint is removed.
/// </remarks>
internal sealed class SiblingMessagePolicy(GroupContext context)
{
    /// <summary>The type name of a member that receives every message.</summary>
    public const string AnyType = "*";

    // The running members whose type differs from this member's, or is unknown.
    private readonly Dictionary<ulong, (string Node, string? Type)> _others = [];
    private bool _hasWarnedOfStopped;
    private bool _hasWarnedOfUnknown;

    /// <summary>Describes a running member that expects another type; null if there is none.</summary>
    public string? Conflict { get; private set; }

    public bool HasPassedOver { get; private set; }

    /// <summary>Takes the type from a member's checkpoint. Earlier releases record no type.</summary>
    public void OnMember(Member member, string? type, bool isStopped)
    {
        if (type == context.Driver.TypeName) return;
        if (isStopped) _others.Remove(member.Id);
        else _others[member.Id] = (member.Node, type);
        if (isStopped && type is not null)
            WarnOnce(
                ref _hasWarnedOfStopped,
                $"This member expects {Describe(context.Driver.TypeName)}, but a stopped member on {member.Node} "
                + $"expected {Describe(type)}.");
        // Members that start together can pass over messages before they see each other's checkpoints.
        if (HasPassedOver && !isStopped && type is null) WarnOfUnknownType();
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
        HasPassedOver = true;
        return true;
    }

    private static string Describe(string? type) => type == AnyType ? "every type" : $"the type '{type}'";

    private void FindConflict() => Conflict = _others.Values.Where(other => other.Type is not null)
        .Select(other => $"This member expects {Describe(context.Driver.TypeName)}, but the member on {other.Node} "
            + $"expects {Describe(other.Type)}, so messages can be held back or dead-lettered, and earlier ones may "
            + "have been passed over. Give each type its own group.")
        .FirstOrDefault();

    private void WarnOfUnknownType() =>
        WarnOnce(ref _hasWarnedOfUnknown, "The message type of a member with an earlier release is unknown.");

    private void WarnOnce(ref bool hasWarned, string cause)
    {
        if (hasWarned) return;
        hasWarned = true;
        context.Report(
            GroupDiagnosticEventKind.TypesDiffer,
            $"{cause} A member passes over other types for the whole group, so give each type its own group");
    }
}
