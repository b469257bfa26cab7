using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Lets a test script the jobs and faults. All guarantees are checked as in a random schedule.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>Starts a group with a member for each number of slots, and runs it until it has settled.</summary>
    public GroupSimulation(int seed, Faults faults, int[] slots, Action<SimNode>? configure = null)
    {
        (Random, _faults, UsesCodec) = (new Random(seed), faults | Faults.WorkSharing, true);
        _consumers = [.. slots.Select((_, index) => NewNode(index, isConsumer: true))];
        _nodes = [.. _consumers, NewNode(slots.Length, isConsumer: false)];
        (_policy, _timeouts) = (new DeliveryPolicy(), new GroupTimeouts());
        foreach (var node in _consumers)
        {
            node.MaxConcurrency = slots[node.Index];
            configure?.Invoke(node);
        }
        foreach (var node in _nodes) Start(node);
        RunFor(10_000);
    }

    public IReadOnlyList<SimNode> Consumers => _consumers;

    public IReadOnlyCollection<SimWorkMessage> Jobs => _jobs.Values;

    /// <summary>The group's records that have reached the producer.</summary>
    public IEnumerable<SimCoordinationRecord> Records =>
        Producer.Store.Log.Select(stored => stored.Message.Body).OfType<SimCoordinationRecord>();

    /// <summary>Publishes a job with a key of its own, unless a key is given.</summary>
    public SimWorkMessage PublishTimed(long durationMs, int? key = null) =>
        Publish(Producer, key ?? (100 + _jobs.Count), SimHandlerBehavior.Timed, durationMs)!;

    /// <summary>Publishes jobs with new keys that a member owns now.</summary>
    public List<SimWorkMessage> PublishFor(
        int member, int count, long durationMs, SimHandlerBehavior kind = SimHandlerBehavior.Timed)
    {
        var process = _consumers[member].Process!;
        var used = _jobs.Values.Select(job => job.Key).ToHashSet();
        var keys = Enumerable.Range(-1_000_000, 1_000_000).Where(key => !used.Contains(key)
            && process.Member!.View!.OwnerOf(PartitionSet.PartitionOf((ulong)key)) == process.Self);
        return [.. keys.Take(count).Select(key => Publish(Producer, key, kind, durationMs)!)];
    }

    /// <summary>Kills, freezes or stops a member, or pauses the group, for the given time.</summary>
    public void Inject(Faults fault, int member, long durationMs)
    {
        var process = _consumers[member].Process!;
        if (fault == Faults.Kills) Kill(process, durationMs);
        else if (fault == Faults.Freezes) Freeze(process, durationMs, isStarved: false);
        else if (fault == Faults.Deployments) Leave(process, durationMs);
        else Pause(process, durationMs);
    }

    public void RunFor(long durationMs)
    {
        var end = Now + durationMs;
        Extend(durationMs);
        RunUntil(() => Now >= end, "time did not pass");
    }

    public void RunUntilDrained() =>
        RunUntil(() => _jobs.Values.All(job => job.HasSucceeded), "the group did not drain");
}
