using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>Decides how long a node waits for the listed addresses of its service that have no link.</summary>
/// <remarks>
/// An address that keeps refusing the connection becomes <i>vacant</i>, and the node continues without it. A crashed
/// replica or a network policy also refuses, so the node warns for as long as the address is listed. Any other failure
/// may hide the only copy of the data. The node then keeps waiting, and logs the way out.
/// </remarks>
internal sealed class UnreachedReplicas(NodeServices node, List<DialledAddress> targets)
{
    /// <summary>
    /// How long an address must have refused connections when a lookup returns. Kubernetes caches an answer for this
    /// long, so that lookup also lists any member that has replaced the one at the address.
    /// </summary>
    internal const long RefusalWaitMs = 30_000;

    private const long WarningIntervalMs = 60_000;

    private readonly Dictionary<DialledAddress, long> _awaitedSince = [];
    private long? _listedAt;
    private long? _warnedAt;

    /// <summary>True if the next lookup that lists this node makes an address vacant.</summary>
    public bool NeedsLookup => !node.State.CatchUp.HasCaughtUp
        && targets.Exists(target => node.At.Now - target.RefusingSince >= RefusalWaitMs && !IsVacant(target));

    /// <summary>The addresses at which no member runs. They are still dialled.</summary>
    public IEnumerable<string> Vacant => targets.Where(IsVacant).Select(target => target.Address.Text);

    /// <summary>Names the listed addresses that keep refusing connections, separated by commas.</summary>
    public string DescribeRefusing(Predicate<string> isListed) =>
        NamesOf(targets.FindAll(target => IsVacant(target) && isListed(target.Address.Text)));

    /// <summary>Handles a successful lookup that has listed this node.</summary>
    /// <param name="awaited">The listed addresses that keep this node from joining; empty if it does not wait.</param>
    /// <param name="members">Reports the problems.</param>
    /// <param name="isWaitBounded">True if the node will also continue without a silent address.</param>
    public void OnListed(IReadOnlySet<string> awaited, MemberDirectory members, bool isWaitBounded)
    {
        var now = node.At.Now;
        _listedAt = now;
        var dialled = targets.FindAll(target => awaited.Contains(target.Address.Text));
        foreach (var target in _awaitedSince.Keys.Except(dialled).ToList()) _awaitedSince.Remove(target);
        foreach (var target in dialled) _awaitedSince.TryAdd(target, now);
        if (dialled.Count > 0 && dialled.TrueForAll(IsVacant))
        {
            members.WarnOnce(
                NamesOf(dialled),
                $"the port has refused every connection for {RefusalWaitMs / 1000} s, so this node no longer waits "
                    + "for a member there. A replica that has crashed there may have jobs and keys that this node "
                    + "lacks. They are merged if its store is used again, and lost if its store is deleted, as with "
                    + "the pods of a Deployment. Run a service with a store as a StatefulSet");
        }
        if (isWaitBounded) return;
        var silent = dialled.FindAll(target => target.RefusingSince is null);
        if (!silent.Exists(target => now - _awaitedSince[target] >= SeedName.CacheMs)) return;
        members.ReportErrorOnce(
            NamesOf(silent),
            "this node stays unready, because a replica there may have the only copy of the data. Check the network, "
                + "and that all replicas have the same TLS settings and label. To continue without that data, remove "
                + "those replicas from the service, or set flood.alone-after (Flood__AloneAfter=30s) for one rollout");
    }

    /// <summary>Warns of the vacant addresses in a lookup's answer, at most once in an interval.</summary>
    public void WarnOfVacant(Predicate<string> isListed)
    {
        if (node.IsLeaving || node.At.Now - _warnedAt < WarningIntervalMs) return;
        var vacant = DescribeRefusing(isListed);
        if (vacant.Length == 0) return;
        _warnedAt = node.At.Now;
        node.Driver.LogWarning(
            $"The service lists addresses that keep refusing connections: {vacant}. If replicas run there, "
            + "they may have separate data and each run the singleton tasks. Unless they are still starting, check "
            + "that no network policy, firewall or sidecar rejects that port");
    }

    private bool IsVacant(DialledAddress target) => _listedAt - target.RefusingSince >= RefusalWaitMs;

    private string NamesOf(List<DialledAddress> addresses) =>
        string.Join(", ", addresses.Select(target => target.Address.ShortName(node.Address.Path)).Order());
}
