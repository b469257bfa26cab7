using System.Collections.Concurrent;
using System.Net;
using static FloodActors.Deployments.HostNameScenario;

namespace FloodActors.Deployments;

/// <summary>Starts a <see cref="HostNameScenario"/> with the settings of "Run on several machines".</summary>
internal sealed class HostNameRunner(HostNameScenario scenario) : NetworkRunner($"{scenario}", isIPv6: false)
{
    private const string Domain = "shop.test";
    private const int StaleHost = 99;

    /// <summary>Twice the time for which a stale address may delay a node, to allow for a busy machine.</summary>
    private static readonly TimeSpan s_staleBound = TimeSpan.FromSeconds(30);

    /// <summary>Outlasts Akka's handshake timeout of 15 s, by which a surplus connection has ended.</summary>
    private static readonly TimeSpan s_observation = TimeSpan.FromSeconds(16);

    private readonly ConcurrentQueue<int> _started = [];

    /// <summary>Also reports log entries, because the settings are correct. A stale address may cause warnings.
    /// </summary>
    protected override IEnumerable<string> FindViolations() => base.FindViolations().Concat(
        from run in Ledger.Runs
        from line in run.Warnings.Concat(run.OutageWarnings).Distinct()
        where !(scenario.HasStaleAddress && line.StartsWith("warn:", StringComparison.Ordinal))
        select $"{run.Name} logged {line}");

    protected override async Task RunEventsAsync()
    {
        await Network.StartAsync(new CachingDnsServer(Resolve, TimeSpan.Zero));
        if (scenario.Absence == Absence.Refusing)
            foreach (var host in scenario.StartOrder.SelectMany(HostsOf)) await StartIdleHostAsync(host);
        foreach (var node in scenario.StartOrder)
        {
            if (node == Seed)
            {
                await AwaitStartsAsync();
                await Task.Delay(scenario.SeedDelayMs);
            }
            await StartAsync(node);
            // The seed must become ready alone, because a member's link would end its wait for the stale address.
            if (!scenario.HasStaleAddress && node != scenario.StartOrder[^1]) continue;
            await AwaitStartsAsync();
            await AwaitProgressAsync(scenario.HasStaleAddress ? s_staleBound : null);
        }

        await Task.Delay(s_observation);
        await SettleAsync();
        if (!scenario.HasActors) return;
        await WaitAsync(() => Ledger.FindMissingActorMessages(sentBefore: SettledAt));
        await WaitAsync(
            () => Ledger.Runs.TrueForAll(run =>
                run.ReceivedActorMessages.DistinctBy(order => order.Publisher).Count() == Ledger.Runs.Count - 1)
                ? [] : ["An actor lacks the messages of another node."]);
    }

    private static string NameOf(int node) => $"node-{node}";

    private static int HostOf(int node) => 10 + node;

    private int[] HostsOf(int node) =>
        node == Seed && scenario.HasStaleAddress ? [HostOf(node), StaleHost] : [HostOf(node)];

    /// <summary>Waits until the nodes run, so that a slow process start shortens no delay or bound.</summary>
    private Task AwaitStartsAsync() => WaitAsync(
        () => Ledger.Runs.TrueForAll(run => run.Subscribers[0].SubscribedAt is not null), "the nodes have started");

    private async Task StartAsync(int node)
    {
        await StopIdleHostAsync(HostOf(node));
        var run = new NodeRun(node, NameOf(node), ReplicaApplication.SubscribersOf(hasStore: false));
        // A machine finds its own name in /etc/hosts, which would hide the stale address.
        var container = Network.CommandOf(HostOf(node), scenario.HasStaleAddress ? $"host-{node}" : run.Name, Domain);
        Note($"Starting {run.Name} at {Network.AddressOf(HostOf(node))}");
        _started.Enqueue(node);
        StartReplica(run, container, EnvironmentOf(run.Name), DiskOf(run.Name));
        Ledger.Runs.Add(run);
    }

    private Dictionary<string, string> EnvironmentOf(string name)
    {
        int[] seeds = scenario.HasActors ? [.. scenario.StartOrder.Order()] : [Seed];
        Dictionary<string, string> environment = scenario.HasActors
            ? new() { [ActorTraffic.HostVariable] = name }
            : new() { ["Flood__Hostname"] = "0.0.0.0", ["Flood__Port"] = $"{Port}", ["Flood__PublicHostname"] = name };
        environment["Flood__Seeds"] = string.Join(',', seeds.Select(seed => $"{NameOf(seed)}:{Port}"));
        environment["Flood__Label"] = "shop-production";
        return environment;
    }

    private IPAddress[] Resolve(string name) =>
    [
        .. from node in scenario.StartOrder
        where name == $"{NameOf(node)}.{Domain}" && (scenario.Absence != Absence.NotInDns || _started.Contains(node))
        from host in HostsOf(node)
        select Network.AddressOf(host),
    ];
}
