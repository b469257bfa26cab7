namespace FloodActors.Together.Groups;

/// <summary>
/// Protects the messages of a type that a rolling update adds to the group. A successor is a member that receives all
/// of this member's types, and further ones. This member holds back the messages of those further types, and then
/// goes on standby, so that the successors get all partitions and keep the order of each key.
/// </summary>
/// <remarks>
/// A member announces its types in the log before its application can publish, and repeats them in its checkpoints.
/// The standby begins only with the first held message, because an update need not use the types that it adds.
/// </remarks>
internal sealed class AddedTypePolicy(GroupContext context)
{
    /// <summary>The reason of a dead letter whose successor has stopped before it handled the message.</summary>
    public const string SuccessorStopped =
        "No running member has a handler for the message's type. Retry the message after you start one.";

    /// <summary>How long a member that has announced its types may take to join, as when it copies a store.</summary>
    internal const long JoinTimeoutMs = 10 * TimeSpan.MillisecondsPerMinute;

    // A successor that has written a checkpoint counts until that checkpoint is removed.
    private readonly Dictionary<ulong, (TypeSet Types, long ExpiresAt)> _successors = [];
    private readonly Dictionary<ulong, TypeSet> _running = [];
    private readonly HashSet<string> _heldTypes = [];
    private bool _hasWarned;

    /// <summary>Whether this member leaves its partitions to a successor, and starts no calls.</summary>
    public bool IsYielding { get; private set; }

    /// <summary>Whether messages wait for a successor that takes no work.</summary>
    public bool IsWaiting => !IsYielding && _successors.Count > 0 && context.Queues.Items.Any(item => item.IsHeld);

    public void OnAnnounced(ulong member, TypeSet types)
    {
        if (!_successors.ContainsKey(member)) Add(member, types, context.Now + JoinTimeoutMs);
    }

    public void OnCheckpoint(ulong member, TypeSet types, bool isStopped)
    {
        if (isStopped)
        {
            OnMemberRemoved(member);
            return;
        }
        _running[member] = types;
        Add(member, types, long.MaxValue);
    }

    public void OnMemberRemoved(ulong member)
    {
        _running.Remove(member);
        if (!_successors.Remove(member) || _successors.Count > 0) return;
        _heldTypes.Clear();
        if (_hasWarned) return;
        _hasWarned = true;
        context.Report(
            GroupDiagnosticEventKind.TypesDiffer,
            "The last member that handles more types than this one is gone. Waiting messages of those types become "
            + "dead letters, and new ones are passed over or dead-lettered. Start an instance with those handlers, "
            + "unless you removed them on purpose");
    }

    /// <summary>Whether any running member receives a type, even one that is no successor.</summary>
    public bool IsReceivedElsewhere(string type) => _running.Values.Any(types => types.Contains(type));

    /// <summary>Returns whether a message that this member does not receive must wait for a successor.</summary>
    /// <param name="type">The message's <see cref="IGroupDriver.UnhandledTypeOf"/>.</param>
    public bool MustHold(string? type)
    {
        if (type is null || _successors.Count == 0) return false;
        if (!_successors.Values.Any(successor => successor.Types.Contains(type))) return false;
        _heldTypes.Add(type);
        return true;
    }

    /// <summary>Marks a queued message that must wait for a successor. Returns whether it must.</summary>
    public bool TryHold(WorkItem item)
    {
        if (!MustHold(item.UnhandledType)) return false;
        return item.IsHeld = true;
    }

    /// <summary>Returns true if this member has just begun to yield.</summary>
    /// <param name="mayOwnPartitions">Tells whether another member could take this member's partitions.</param>
    public bool Tick(Func<ulong, bool> mayOwnPartitions)
    {
        var wasYielding = IsYielding;
        IsYielding = false;
        foreach (var (member, (types, expiresAt)) in _successors)
        {
            if (context.Now >= expiresAt) OnMemberRemoved(member);
            else IsYielding |= _heldTypes.Any(types.Contains) && mayOwnPartitions(member);
        }
        if (wasYielding || !IsYielding) return false;
        context.Report(
            GroupDiagnosticEventKind.Yielded,
            "This member hands its work to the members that also receive the type "
            + $"'{UntrustedTextSanitizer.Escape(_heldTypes.First())}'");
        return true;
    }

    private void Add(ulong member, TypeSet types, long expiresAt)
    {
        if (!types.Extends(context.Driver.Types)) return;
        var isNew = !_successors.ContainsKey(member);
        _successors[member] = (types, expiresAt);
        if (!isNew) return;
        foreach (var item in context.Queues.Items) TryHold(item);
    }
}
