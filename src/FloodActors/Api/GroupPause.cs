using FloodActors.Groups.Records;

namespace FloodActors;

/// <summary>An operator's pause of a consumer group or singleton task.</summary>
/// <param name="Since">When the pause began, by the clock of the node that requested it.</param>
/// <param name="Until">When the pause ends by itself; null if it lasts until the group is resumed.</param>
public sealed record GroupPause(DateTimeOffset Since, DateTimeOffset? Until)
{
    internal static GroupPause? Of(PauseDto? stored) => stored is null ? null : new(stored.Since, stored.Until);
}

/// <summary>The result of pausing or resuming a consumer group or singleton task.</summary>
public sealed record GroupPauseResult
{
    /// <summary>The status, after the change, of each group or task that had the name.</summary>
    public IReadOnlyList<GroupStatus> Groups { get; init; } = [];

    /// <summary>
    /// The nodes whose members have not confirmed the change, because they are slow, unreachable or have crashed. A
    /// member follows the change when it reaches its node.
    /// </summary>
    public IReadOnlyList<string> UnconfirmedMembers { get; init; } = [];
}
