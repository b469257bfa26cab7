using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Groups;

/// <summary>
/// Pauses or resumes the groups of one name, on a node that need not run a member. A pause is a keyed value, which
/// reaches a new node in its initial sync. Members confirm it in their presence advertisements.
/// </summary>
internal sealed class GroupPauseCommand(Flood flood, string name, string? topic)
{
    private const int MaxListedGroups = 20;

    /// <summary>
    /// The time limit for each of two waits: for this node's initial sync with its peers, and for the group's members
    /// to confirm the change.
    /// </summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(5);

    /// <summary>True to pause the groups, and false to resume them.</summary>
    public bool Pauses { get; init; }

    public TimeSpan? Duration { get; init; }

    public async Task<GroupPauseResult> RunAsync()
    {
        if (Pauses) flood.Services.Fences.ThrowIfStandby("A pause");
        // A node that has just started knows no groups yet. Its peers may also have gone for good, so limit the wait.
        using (var timeout = new CancellationTokenSource(StepTimeout))
        {
            await flood.WaitForInitialSyncAsync("a group command", timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await flood.Services.Members.WhenCreatedAsync().WaitAsync(timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        var known = await flood.GetGroupsAsync().ConfigureAwait(false);
        var groups = known.Where(IsSelected).ToList();
        if (groups.Count == 0) throw new KeyNotFoundException(DescribeUnknown(known));
        var unconfirmed = await Task.WhenAll(groups.Select(ChangeAsync)).ConfigureAwait(false);
        var changed = (await flood.GetGroupsAsync().ConfigureAwait(false)).Where(IsSelected);
        return new GroupPauseResult
        {
            // A singleton task without members is no longer listed once it has been resumed.
            Groups = [.. changed.UnionBy(groups.Select(group => group with { Pause = null }), group => group.Topic)],
            UnconfirmedMembers = [.. unconfirmed.SelectMany(nodes => nodes).Distinct().Order(StringComparer.Ordinal)],
        };
    }

    private bool IsSelected(GroupStatus group) => group.Name == name && (topic is null || topic == (group.Topic ?? ""));

    private string DescribeUnknown(IReadOnlyList<GroupStatus> known)
    {
        var wanted = topic switch
        {
            null => $"consumer group or singleton task '{name}'",
            "" => $"singleton task '{name}'",
            _ => $"consumer group '{name}' of the topic '{topic}'",
        };
        var names = known.OrderBy(group => group.Name != name).Take(MaxListedGroups)
            .Select(group => $"'{group.Name}' ({group.Topic ?? "singleton task"})");
        var advice = known.Count == 0
            ? "Check that a member has started, and that this node is connected to its flood."
            : $"Its groups and tasks include {string.Join(", ", names)}.";
        return UntrustedTextSanitizer.EscapeMessage($"This node knows no {wanted}. {advice}");
    }

    /// <summary>Returns the nodes whose members have not confirmed the change.</summary>
    private async Task<string[]> ChangeAsync(GroupStatus group)
    {
        var (now, hash) = (DateTimeOffset.UtcNow, ConsumerGroupKeyFormat.Hash(group.Topic, name));
        var pause = Pauses ? new PauseDto(group.Pause?.Since ?? now, now + Duration) : null;
        await WriteAsync(hash, new GroupValueDto(name) { Topic = group.Topic, Pause = pause }).ConfigureAwait(false);
        var (id, expected) = (GroupDefinition.IdOf(group.Topic, name), pause?.Since.ToUnixTimeMilliseconds() ?? 0);
        // A local member that is still joining has no advertisement, but its status must show the change.
        flood.Services.Members.Find(id)?.PassValues();
        var members = await AwaitMembersAsync(id, IsBehind).ConfigureAwait(false);
        var unreachable = (await NonMemberGroupSnapshot.LoadAsync(flood, hash).ConfigureAwait(false))
            .SelectMany(state => state.Checkpoints).Where(one => one.State != (int)GroupState.Stopped)
            .Select(one => one.Node).Except(members.Select(one => one.Node));
        return [.. members.Where(one => IsBehind(one.Member)).Select(one => one.Node), .. unreachable];

        bool IsBehind(GroupMembershipDto member) => member.PausedSince != expected;
    }

    /// <summary>
    /// Writes the pause's key. Resuming also writes a value, because a removal cannot wait for the stores.
    /// </summary>
    private Task WriteAsync(string hash, GroupValueDto value) => OperatorValueWriter.WriteAsync(
        flood, ConsumerGroupKeyFormat.Pause(hash), value,
        Pauses ? Duration : GroupValueWriter.MarkerLifetime(flood.Settings),
        $"'{name}' is {(Pauses ? "paused" : "resumed")}");

    /// <summary>Returns the reachable members when none is behind, or when the time is up.</summary>
    private async Task<List<(string Node, GroupMembershipDto Member)>> AwaitMembersAsync(
        string groupId, Func<GroupMembershipDto, bool> isBehind)
    {
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(Duration < StepTimeout ? Duration.Value : StepTimeout);
        while (true)
        {
            var changed = presence.Changed;
            var members = presence.Present.SelectMany(node => node.Shares, (node, member) => (node.Name, member))
                .Where(one => one.member.Name == groupId).ToList();
            if (timeout.IsCancellationRequested || !members.Exists(one => isBehind(one.member))) return members;
            await changed.WaitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
