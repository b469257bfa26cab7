using System.Net;

namespace FloodActors.Nodes;

/// <content>The calls that report where other members are.</content>
internal sealed partial class Node
{
    /// <summary>Handles the answer to <see cref="INodeDriver.Resolve"/>.</summary>
    /// <param name="host">The host name.</param>
    /// <param name="addresses">The name's addresses; empty if the lookup failed.</param>
    /// <param name="local">The addresses of this machine.</param>
    /// <param name="at">The current time.</param>
    public void OnResolved(
        string host, IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> local, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        _overlay!.OnResolved(host, addresses, local);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <summary>Handles the finding of <see cref="INodeDriver.ProbeOwnAddress"/>.</summary>
    public void OnOwnAddressProbed(bool isShared, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        _overlay!.OnOwnAddressProbed(isShared);
        RunPendingWork();
    }

    /// <summary>Handles the periodic report of service discovery.</summary>
    /// <param name="view">What discovery knows.</param>
    /// <param name="isNewLookup">True if a lookup has completed since the previous report.</param>
    /// <param name="dial">The neighbours that have no link.</param>
    /// <param name="at">The current time.</param>
    public void OnDiscovered(MemberView view, bool isNewLookup, IEnumerable<string> dial, MonotonicAndWallTime at)
    {
        if (!Begin(at) || _context.IsLeaving) return;
        Expected.Directory ??= new MemberDirectory(_context, new HashSet<string>());
        if (_overlay is null) Expected.Directory.Refresh(hasSeed: true);
        Expected.ExpectsPeers = null; // the view replaces what was assumed before the first lookup
        Expected.Update(this, view);
        if (isNewLookup) Expected.OnLookup(view.Listed);
        foreach (var address in dial.Except(Dialer.Targets.Select(target => target.Address.Text)).ToList())
            if (Dialer.AddNeighbour(address, isForOverlay: false, isLearned: true) is { } problem)
                Expected.Directory.ReportOnce(address, problem);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }
}
