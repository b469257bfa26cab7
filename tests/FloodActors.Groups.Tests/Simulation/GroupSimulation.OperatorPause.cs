namespace FloodActors.Groups.Tests.Simulation;

/// <content>Pauses and resumes the group as an operator does, and checks that the members honour the pause.</content>
internal sealed partial class GroupSimulation
{
    private bool _isGroupPaused;

    private void PauseGroup()
    {
        if (_nodes[Random.Next(_nodes.Length)].Process is not { IsFrozen: false } process) return;
        // One pause in four outlasts every time-out.
        Pause(process, Random.Next(4) == 0 ? Random.Next(65_000, 90_000) : Random.Next(100, 20_000));
    }

    private void Pause(SimProcess process, long durationMs)
    {
        WritePause(process, new GroupPause(DateTimeOffset.UnixEpoch.AddMilliseconds(Now), Until: null));
        Extend(durationMs);
        After(durationMs, ResumeGroup);
    }

    /// <summary>Resumes on the producer, whose store is never lost.</summary>
    private void ResumeGroup()
    {
        // All of the work may still have to be done, for which a schedule otherwise has the period of faults.
        Extend(FaultPeriodMs);
        if (Producer.Process is { IsFrozen: false } process) WritePause(process, null);
        else After(500, ResumeGroup);
    }

    private void WritePause(SimProcess process, GroupPause? pause)
    {
        (_isGroupPaused, _lastActivityAt) = (pause is not null, Now);
        Trace?.Invoke($"{process} {(_isGroupPaused ? "pauses" : "resumes")} the group");
        process.Ingest(new SimKeyedValue(SimProcess.PauseKey, NextVersion(), pause));
    }

    /// <summary>
    /// Whether the pause has had time to reach a member, from its own store or from an undisturbed node. A member that
    /// has just started gets no allowance.
    /// </summary>
    private bool MustKnowOfPause(SimProcess process) => _isGroupPaused
        && !(Now - process.ThawedAt < SettleMs) && Processes.Any(other =>
            other.Node.Store.Values.TryGetValue(SimProcess.PauseKey, out var pause)
            && Now - pause.ReceivedAt >= PropagationMs
            && (other == process || IsUndisturbedSince(other, Now - SettleMs)));

    private void CheckPausedRoundsAreCancelled()
    {
        if (_running.Find(call => call is { Job: null, Call.IsCancelled: false, Process.IsFrozen: false }
            && MustKnowOfPause(call.Process)) is { } round)
            Fail($"{round} is not cancelled although the task is paused");
    }
}
