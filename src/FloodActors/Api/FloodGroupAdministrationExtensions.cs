using FloodActors.Groups;

namespace FloodActors;

/// <summary>The administration of consumer groups.</summary>
public static class FloodGroupAdministrationExtensions
{
    private const int MaxPauseDays = 365;

    /// <summary>
    /// Pauses a consumer group or singleton task on all nodes. Running handler calls finish, and a task's round is
    /// cancelled. The pause is stored and replicated, and the call works on any node of the flood.
    /// </summary>
    /// <remarks>
    /// Publishing continues until the backlog fills the topic's share of <c>flood.store.keep-bytes</c>. Pausing a
    /// paused group replaces the end of its pause.
    /// </remarks>
    /// <param name="flood">The flood.</param>
    /// <param name="name">The name of the group or task.</param>
    /// <param name="duration">The length of the pause, up to 365 days; null to pause until it is resumed.</param>
    /// <param name="topic">
    /// Selects the group of one topic, or with an empty text the singleton task. Null selects all that have the name.
    /// </param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The result, when the reachable members have confirmed the change or had 5 seconds to do so.</returns>
    /// <exception cref="KeyNotFoundException">This node knows no such group or task.</exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">The change is applied, but no store has confirmed it.</exception>
    /// <exception cref="InvalidOperationException">
    /// A pause would have no effect here, because another flood handles the messages of this node's outbox. That can
    /// happen when several floods share the database of an outbox with <c>KeepUntilFinished</c>.
    /// </exception>
    public static async Task<GroupPauseResult> PauseGroupAsync(
        this Flood flood, string name, TimeSpan? duration = null, string? topic = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (duration is { TotalMilliseconds: < 1 } or { TotalDays: > MaxPauseDays })
            throw new ArgumentOutOfRangeException(
                nameof(duration),
                $"A pause lasts from 1 ms to {MaxPauseDays} days. Omit the duration to pause until you resume.");
        var command = new GroupPauseCommand(flood, name, topic) { Pauses = true, Duration = duration };
        return await CancellableWait.Run(command.RunAsync, cancellation).ConfigureAwait(false);
    }

    /// <summary>Ends the pause of <see cref="PauseGroupAsync"/>, if there is one. The call works on any node.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="name">The name of the group or task.</param>
    /// <param name="topic">
    /// Selects the group of one topic, or with an empty text the singleton task. Null selects all that have the name.
    /// </param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The result, when the reachable members have confirmed the change or had 5 seconds to do so.</returns>
    /// <exception cref="KeyNotFoundException">This node knows no such group or task.</exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">The change is applied, but no store has confirmed it.</exception>
    public static async Task<GroupPauseResult> ResumeGroupAsync(
        this Flood flood, string name, string? topic = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var command = new GroupPauseCommand(flood, name, topic);
        return await CancellableWait.Run(command.RunAsync, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes a consumer group that has no running member. Every node discards the group's dead letters, stops keeping
    /// messages for the group, and stops listing it. The call works on any node of the flood, unless another flood
    /// handles the messages of that node's outbox. That can happen when several floods share the database of an outbox
    /// with <c>KeepUntilFinished</c>.
    /// </summary>
    /// <remarks>
    /// A member that joins later creates the group again, and skips the messages that the group had finished. To handle
    /// a topic from its start, use another name. Deleting the group of a job also discards its waiting jobs, except
    /// those that are not due yet. The next job creates the group again.
    /// </remarks>
    /// <param name="flood">The flood.</param>
    /// <param name="topic">The topic that the group consumes.</param>
    /// <param name="group">The name of the group.</param>
    /// <param name="cancellation">Cancels the wait. The group may still be deleted.</param>
    /// <returns>False if the flood has no such group.</returns>
    /// <exception cref="InvalidOperationException">
    /// A reachable node runs a member of the group, or another flood handles the messages of this node's outbox.
    /// </exception>
    public static async Task<bool> DeleteGroupAsync(
        this Flood flood, string topic, string group, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        var administration = flood.Services.Administration(topic, group);
        var members = await CancellableWait.Run(administration.FindMembersAsync, cancellation).ConfigureAwait(false);
        return members.Count == 0
            ? await CancellableWait.Run(() => flood.Services.DeleteGroupAsync(topic, group), cancellation)
                .ConfigureAwait(false)
            : throw new InvalidOperationException(
                $"The group '{group}' cannot be deleted while it has members. Stop its consumers on "
                + $"{string.Join(", ", members)} first.");
    }
}
