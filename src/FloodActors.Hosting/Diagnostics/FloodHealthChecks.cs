using Akka.Actor;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Discovery;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.ScheduledMessages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting;

/// <summary>
/// Adds a liveness check (<c>flood-live</c>) and a readiness check (<c>flood-ready</c>) for each flood.
/// <para>
/// <c>flood-live</c> is unhealthy if the flood's actor does not respond, which calls for a restart. It is degraded by
/// problems that need an operator: failing store writes, a stalled outbox, scheduled messages that are overdue or at
/// risk, or a hung handler or lost quorum in a consumer group or singleton task.
/// </para>
/// <para>
/// <c>flood-ready</c> is degraded if the node has too few links or has not finished its initial sync. Failing store
/// writes degrade it only if the node rejects appends as a result. It is unhealthy from the moment that the application
/// begins to stop, so that load balancers send no further requests.
/// </para>
/// </summary>
internal static class FloodHealthChecks
{
    /// <summary>
    /// How long a health check waits for the flood's actor before it reports the actor as stuck. A busy actor answers
    /// well within this time, because its mailbox is bounded.
    /// </summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>A durable subscription counts as stalled once it has spent this long on a single message.</summary>
    private static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(1);

    public static void AddTo(AkkaConfigurationBuilder builder, FloodHostingOptions options)
    {
        var suffix = options.Name == Flood.DefaultName ? "" : $"-{options.Name}";
        builder.WithHealthCheck(
            $"flood-live{suffix}", (system, _, cancellation) => IsLive(system, options, cancellation),
            HealthStatus.Unhealthy, ["akka", "flood", "live"]);
        builder.WithHealthCheck(
            $"flood-ready{suffix}", (system, _, cancellation) => IsReady(system, options, cancellation),
            HealthStatus.Unhealthy, ["akka", "flood", "ready"]);
    }

    public static string DescribeStall(NamedSubscriber subscriber) =>
        $"the durable subscription '{subscriber.Name}' has been processing one message for "
        + $"{subscriber.Running.TotalMinutes:F0} minutes"
        + (subscriber.TroubleForHealthChecks is { } why ? $": {UntrustedTextSanitizer.EscapeMessage(why)}" : "");

    private static async Task<HealthCheckResult> IsLive(
        ActorSystem system, FloodHostingOptions options, CancellationToken cancellation)
    {
        var (stats, _, problem) = await StatsOf(system, options, cancellation).ConfigureAwait(false);
        if (stats is null) return HealthCheckResult.Unhealthy(problem);
        var flood = HostedFloodRegistry.GetOrStart(system, options.Name);
        var warning = stats.Store?.Failure is { } failure ? $"store writes are failing: {failure}"
            : DescribeGroupProblems(flood) ?? await FindSubscriptionProblem(flood).ConfigureAwait(false);
        var data = Data(stats);
        foreach (var outbox in HostedFloodRegistry.ServicesOf(system).GetServices<IOutboxStatus>())
        {
            if (outbox.FloodName != options.Name) continue;
            outbox.AddHealthData(data);
            if (outbox.Problem is { } stall) warning = warning is null ? stall : $"{warning}\n{stall}";
        }
        if (await MessageScheduler.FindProblemAsync(flood).WaitAsync(QueryTimeout, cancellation).ConfigureAwait(false)
            is { } overdue)
            warning = warning is null ? overdue : $"{warning}\n{overdue}";
        foreach (var backlog in await flood.Services.Ledger.DescribeLargeBacklogsAsync()
            .WaitAsync(QueryTimeout, cancellation).ConfigureAwait(false))
            warning = warning is null ? backlog : $"{warning}\n{backlog}";
        var leases = string.Concat(flood.Services.Fences.DescribeLeases().Select(lease => $"\n{lease}"));
        return warning is not null
            ? HealthCheckResult.Degraded(warning + leases, data: data)
            : HealthCheckResult.Healthy(
                $"{Plural.Count(stats.LogCount, "message")}, {Plural.Count(stats.Peers, "peer")}{leases}", data);
    }

    private static async Task<HealthCheckResult> IsReady(
        ActorSystem system, FloodHostingOptions options, CancellationToken cancellation)
    {
        var (stats, lostPeers, problem) = await StatsOf(system, options, cancellation).ConfigureAwait(false);
        if (stats is null) return HealthCheckResult.Unhealthy(problem);
        if (HostedFloodRegistry.StoppingOf(system).IsCancellationRequested)
            return HealthCheckResult.Unhealthy("the application is stopping", data: Data(stats));
        var settings = HostedFloodRegistry.GetOrStart(system, options.Name).Settings;
        if (stats.Store?.Failure is { } full && settings.StoreOnFailure == StoreFailurePolicy.Refuse)
        {
            return HealthCheckResult.Degraded(
                $"appends are rejected, because store writes are failing: {full}", data: Data(stats));
        }
        if (stats.StaleStoreWait is { } stale) return HealthCheckResult.Degraded(stale, data: Data(stats));
        var absent = DescribeAbsentPeers(stats, lostPeers);
        // A node with seeds or discovery has caught up without a peer only if it needs no other member. That satisfies
        // the default of ReadyPeers. It satisfies a higher value only on the first seed.
        var isReadyAlone = stats is { Peers: 0, IsCaughtUp: true } && (options.ReadyPeers <= 1 || stats.MayRunAlone);
        var hasNoPeerSource = options is { IsFromNode: true } and not DiscoveredFloodHostingOptions
            && settings is { Seeds.Count: 0, Peers.Count: 0 };
        // With any other address than loopback, the node may be a replica whose Seeds have been forgotten.
        var isSingleInstance = hasNoPeerSource && HostPatterns.IsLoopback(AdvertisedHost(system));
        if ((settings.AloneAfter > TimeSpan.Zero && stats.IsCaughtUp)
            || ((settings.Seeds.Count > 0 || isSingleInstance) && isReadyAlone))
            return HealthCheckResult.Healthy(
                $"{Plural.Count(stats.Peers, "peer")}; no peers are required{absent}", Data(stats));
        var cause = stats.WaitReason is { } reason ? $"; {reason}" : absent;
        if (stats.Peers >= options.ReadyPeers || IsolationSetup.IsIn(system))
            return stats.Peers == 0 || stats.IsCaughtUp
                ? HealthCheckResult.Healthy(Plural.Count(stats.Peers, "peer") + absent, Data(stats))
                : HealthCheckResult.Degraded(
                    $"the initial sync with the peers has not finished{cause}", data: Data(stats));
        switch (options)
        {
            case ClusteredFloodHostingOptions:
                var cluster = await ClusterFlood.Get(system, options.Name).ViewAsync(cancellation)
                    .WaitAsync(QueryTimeout, cancellation).ConfigureAwait(false);
                // Check for this node's own address, because the member list may contain other nodes before this one
                // has joined.
                if (!cluster.Members.Contains(Akka.Cluster.Cluster.Get(system).SelfAddress.ToString()))
                    return HealthCheckResult.Degraded("this node is not in the cluster yet", data: Data(stats));
                if (cluster.Members.Count - cluster.WithoutFlood.Count == 1)
                    return HealthCheckResult.Healthy("no other cluster member runs the flood", Data(stats));
                break;
            case DiscoveredFloodHostingOptions:
                var view = await DiscoveredFlood.Get(system, options.Name).ViewAsync(cancellation)
                    .WaitAsync(QueryTimeout, cancellation).ConfigureAwait(false);
                if (view.Failure is { } failure && !(settings.StayReady && isReadyAlone))
                    return HealthCheckResult.Degraded($"isolated, and the lookup of peers fails: {failure}",
                        data: Data(stats));
                if (view is { Addresses.Count: 0, IsListed: true })
                    return HealthCheckResult.Healthy("the lookup finds only this node", Data(stats));
                if (isReadyAlone)
                    return HealthCheckResult.Healthy($"no other member is expected{absent}", Data(stats));
                break;
        }
        if (hasNoPeerSource && stats.Peers == 0) cause += "; set Seeds, or AloneAfter if this node may run alone";
        return HealthCheckResult.Degraded(
            $"isolated: {Plural.Count(stats.Peers, "peer")}; required: {options.ReadyPeers}{cause}",
            data: Data(stats));
    }

    private static string AdvertisedHost(ActorSystem system) =>
        ((ExtendedActorSystem)system).Provider.DefaultAddress.Host?.Trim('[', ']') ?? "";

    private static string DescribeAbsentPeers(FloodStats stats, string lostPeers) =>
        (stats.RefusingAddresses.Length > 0 ? $"; listed addresses refuse connections: {stats.RefusingAddresses}" : "")
        + (lostPeers.Length > 0 ? $"; lost peers: {lostPeers}" : "");

    /// <summary>
    /// Describes the problems of the consumer groups and singleton tasks that have a member on this node. Returns null
    /// if all are healthy.
    /// </summary>
    private static string? DescribeGroupProblems(Flood flood)
    {
        var problems = flood.GetLocalGroups().Where(group => !group.IsHealthy).Select(group =>
            $"the {(group.Topic is null ? "singleton task" : "consumer group")} '{group.Name}' needs attention: "
            + string.Join(' ', group.ProblemsForHealthChecks)).ToList();
        return problems.Count == 0 ? null : string.Join('\n', problems);
    }

    /// <summary>
    /// Describes the first durable subscription that has dead-lettered messages or is stalled on one message. Returns
    /// null if there is none.
    /// </summary>
    private static async Task<string?> FindSubscriptionProblem(Flood flood)
    {
        var subscribers = await flood.Store.ListSubscriptionsAsync().WaitAsync(QueryTimeout).ConfigureAwait(false);
        foreach (var subscriber in subscribers)
        {
            // The dead letters of a recurring job are its failed runs, and they remain after the job has recovered.
            // They must not degrade the health check forever, so skip the job's subscription if the job is no longer
            // failing, or if this node does not run the job, for example because it was removed from the code.
            if (subscriber.Topic == RecurringJobStore.TopicOf(subscriber.Name)
                && (flood.Services.Members.Find(GroupDefinition.IdOf(subscriber.Topic, subscriber.Name))
                    is not { } member || RecurringJobStatus.Of(member) is { IsFailing: false })) continue;
            if (subscriber.SetAside > 0)
                return $"the durable subscription '{subscriber.Name}' has {subscriber.SetAside} dead-lettered "
                    + $"messages; list them with: flood dead-letters {subscriber.Name}"
                    + (subscriber.Topic is { } topic ? $" --topic {topic}" : "")
                    + $" --store \"{Path.GetFullPath(flood.Settings.StorePath)}\"";
            if (subscriber.SinceDue().Running > StallThreshold) return DescribeStall(subscriber);
        }
        return null;
    }

    /// <summary>Returns the flood's statistics, or the reason why the flood did not respond.</summary>
    private static async Task<(FloodStats? Stats, string LostPeers, string Problem)> StatsOf(
        ActorSystem system, FloodHostingOptions options, CancellationToken cancellation)
    {
        var flood = HostedFloodRegistry.GetOrStart(system, options.Name);
        try
        {
            if (!flood.Completion.IsCompleted)
                return await flood
                    .Invoke(node => (node.Stats(), string.Join(", ", node.Expected.LostPeers.Order()), ""))
                    .WaitAsync(QueryTimeout, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            var cause = flood.RunningValidation is { } call ? $": {call}" : "";
            return (null, "",
                $"the flood '{options.Name}' has not answered within {QueryTimeout.TotalSeconds:F0} s{cause}");
        }
        catch (ObjectDisposedException)
        {
            // The flood stopped during the query. The code below reports the reason.
        }
        var end = await flood.Completion.ConfigureAwait(false);
        return (null, "", $"the flood '{options.Name}' has ended: {end.Reason}");
    }

    private static Dictionary<string, object> Data(FloodStats stats)
    {
        var data = new Dictionary<string, object>
        {
            ["peers"] = stats.Peers,
            ["messages"] = stats.LogCount,
            ["skipped"] = stats.Skipped,
            ["retained-bytes"] = stats.RetainedBytes,
        };
        if (stats.Store is not { } store) return data;
        data["store-bytes"] = store.Bytes;
        data["store-unsaved"] = store.Unsaved;
        return data;
    }
}
