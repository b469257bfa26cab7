namespace FloodActors.Groups.Tests.Simulation;

/// <content>Makes nodes reject the records of their members.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>The others still wait for the member's acknowledgement, so every guarantee must hold.</summary>
    private const int MaxRejectionMs = 4_000;

    public bool RejectsAppends => Has(Faults.RejectedAppends);

    /// <summary>Begins a period of rejections, and in half of the cases a rebalance during it.</summary>
    private void RejectAppends(SimProcess process)
    {
        if (process.Rejections?.EndsAt + SettleMs > Now) return;
        var durationMs = Random.Next(500, MaxRejectionMs);
        var reason = Random.Next(3) == 0 ? RejectReason.Busy : RejectReason.StoreFailed;
        process.Rejections = new(reason, Random.Next(2) == 0 ? 100 : 70, Now + durationMs);
        Extend(durationMs);
        Disturb(durationMs);
        if (Random.Next(2) == 0) return;
        After(Random.Next(durationMs), () =>
        {
            if (_consumers[Random.Next(_consumers.Length)].Process is { IsFrozen: false, IsLeaving: false } leaving)
                Leave(leaving, Random.Next(10, 2_000));
        });
    }

    /// <summary>Sometimes prolongs the rejections of a stopped member, so that its stop must give up.</summary>
    public void OnLastRecordsQueued(SimProcess process)
    {
        if (process.Rejections is not { } bout || bout.EndsAt <= Now || Random.Next(2) == 0) return;
        process.Rejections = bout with { Percent = 100, EndsAt = NeverMs };
        Disturb(GroupRecordQueue.StopTimeoutMs);
    }
}
