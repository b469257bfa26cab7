using System.Diagnostics;

namespace FloodActors.Deployments;

// The events of a StatefulSet. docs/internals/deployment-checker.md relates them to the controller's source.
internal sealed partial class ContainerRunner
{
    private async Task CorrectCrashLoopAsync(Period period)
    {
        Assert.True(_template.IsParallel, "With the OrderedReady policy, crashing pods block the rollout of a fix.");
        var crashed = await KillAllWithBacklogAsync(period);
        foreach (var replica in crashed) await StartIdleHostAsync(replica.Host);
        foreach (var replica in Enumerable.Reverse(crashed))
        {
            await StopIdleHostAsync(replica.Host);
            var corrected = StartSuccessor(replica).Run;
            await AwaitProgressAsync();
            await WaitAsync(() =>
                from address in IdleHosts.Select(host => $"{Network.AddressOf(host)}")
                where corrected.Health.Split("refuse connections:") is not [_, var named] || !named.Contains(address)
                    || !corrected.Warnings.Any(line => line.Contains(address) && line.Contains("network policy"))
                select $"{corrected.Name} does not report that {address} refuses: {corrected.Health}");
        }
    }

    private async Task ScaleDownAndUpAsync()
    {
        var removed = Running(Production).Skip(1).ToList();
        await StopAsync(removed);
        await AwaitNewMessagesAsync();
        removed.ForEach(replica => StartSuccessor(replica));
    }

    private async Task LoseAllPodsAsync(Period period)
    {
        foreach (var replica in await KillAllWithBacklogAsync(period)) StartSuccessor(replica);
    }

    private async Task RestartSurvivorAsync(Period period)
    {
        var killed = await KillAllWithBacklogAsync(period);
        killed[1..].ForEach(_lost.Enqueue);
        Start(Production, killed[0].Run.Node, killed[0].Host);
        // The product's own wait takes 45 s of this bound.
        await AwaitProgressAsync(TimeSpan.FromMinutes(2));
        // The controller replaces the pods of a lost machine only once they are deleted.
        _lost.Clear();
        killed[1..].ForEach(replica => StartSuccessor(replica));
    }

    private async Task MoveToStatefulSetAsync()
    {
        var old = Running(Production).ToList();
        await BuildBacklogAsync();
        _template = ServiceTemplate.Read(Orchestrator.StatefulSet);
        var pods = old.ConvertAll(_ => Start(Production, node: Ledger.Runs.Count));
        await WaitAsync(() => pods.TrueForAll(pod => pod.Run.IsReady), "the StatefulSet is ready");
        old.ForEach(replica => replica.Run.RetiredAfter = SettledAt);
        await StopAsync(old);
        JobGate.Open(Folder);
    }

    private async Task<List<Replica>> KillAllWithBacklogAsync(Period period)
    {
        await BeginFailureAsync(period);
        var replicas = Running(Production).ToList();
        await KillTogetherAsync(replicas, durableUntil: await BuildBacklogAsync());
        JobGate.Open(Folder);
        return replicas;
    }

    /// <summary>Leaves jobs unfinished, and returns a time before which all messages are on disk.</summary>
    private async Task<long> BuildBacklogAsync()
    {
        JobGate.Close(Folder);
        for (var round = 0; round < 5; round++) await AwaitNewMessagesAsync();
        var durableUntil = Stopwatch.GetTimestamp();
        await AwaitNewMessagesAsync();
        return durableUntil;
    }

    private Task AwaitNewMessagesAsync()
    {
        var now = Stopwatch.GetTimestamp();
        return WaitAsync(() => Running(Production).All(one => one.Run.HasPublishedAfter(now)), "every pod publishes");
    }
}
