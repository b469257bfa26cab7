using System.Net;

namespace FloodActors.Nodes;

/// <summary>Finds out whether another node advertises the same address as this seed.</summary>
/// <remarks>
/// A node never dials a seed that has its own address, so nodes that share that address would each start a flood. A
/// lookup cannot tell them from a single seed behind NAT or with a stale record; only a connection shows who answers.
/// </remarks>
internal sealed class SharedAddressDetector(NodeServices node, MemberDirectory members)
{
    private const long ProbeIntervalMs = 15_000;
    private const int MaxProbes = 16;

    private readonly HashSet<string> _probing = [];
    private long _nextProbeAt;
    private long _sharedUntil;

    /// <summary>
    /// True if this node's name resolves both to this machine and to another node that advertises it. The finding
    /// outlasts a DNS cache entry, because the next lookup may list this node alone.
    /// </summary>
    public bool IsNameShared => node.At.Now < _sharedUntil;

    /// <summary>Probes the advertised address periodically, until another node has answered there.</summary>
    public void Tick()
    {
        if (node.At.Now < _nextProbeAt) return;
        _nextProbeAt = long.MaxValue;
        if (!HostPatterns.IsLoopback(node.Address.Host)) node.Driver.ProbeOwnAddress(node.Address.Host);
    }

    /// <summary>Probes the other addresses of this node's name, if the name also resolves to this machine.</summary>
    public void OnResolved(IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> local)
    {
        if (!addresses.Any(local.Contains)) return;
        foreach (var host in addresses.Except(local).Where(host => !IPAddress.IsLoopback(host)))
            if (_probing.Count < MaxProbes && _probing.Add($"{host}"))
                node.Driver.ProbeOwnAddress($"{host}");
    }

    /// <summary>
    /// Reports a shared address. If the name leads only to the other node, this node still becomes ready: the other one
    /// may be a single seed's previous process, which a rolling update stops only after this node is ready.
    /// </summary>
    public void OnProbed(string host, bool isShared)
    {
        if (_probing.Remove(host) && isShared) _sharedUntil = node.At.Now + SeedName.CacheMs;
        if (host == node.Address.Host && !isShared) _nextProbeAt = node.At.Now + ProbeIntervalMs;
        if (!isShared) return;
        members.ReportErrorOnce(
            node.Address.Text,
            $"this node advertises the name '{node.Address.Host}', which other machines share, so they cannot link. "
                + "Remove PublicHostname and set Hostname to *, or give each node its own public host name");
    }
}
