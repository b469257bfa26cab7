using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>Applies faults, and starts and stops nodes.</summary>
internal sealed partial class SimWorld
{
    private readonly HashSet<(int, int)> _unlinked = [];
    private readonly List<SimMaliciousPeer> _impostors = [];

    public bool IsUnlinked(int a, int b) => _unlinked.Contains(Pair(a, b));

    /// <summary>Removes a node that has completed its graceful shutdown.</summary>
    public void Left(SimNode node)
    {
        Oracle.OnLeft(node);
        node.Store?.Close(node);
        Remove(node);
    }

    private void Begin(SimulatedFault fault)
    {
        switch (fault)
        {
            case PartitionFault partition:
                Partition(partition.Nodes, 1);
                break;
            case CutFault cut:
                Cut(cut, 1);
                break;
            case BlackholeFault hole:
                Partition([hole.Node], 1);
                break;
            case SlowLinkFault slow:
                Network.Slow(slow.Node, slow.Neighbour, Micros(slow.Longer));
                break;
            case StopFault stop when Nodes[stop.Node] is { } node:
                Stop(stop, node);
                break;
            case FreezeFault freeze when Nodes[freeze.Node] is { } node:
                node.Process.IsFrozen = node.WasStalled = true;
                break;
            case SlowFault slow when Nodes[slow.Node] is { } node:
                (node.MicrosPerMessage, node.WasStalled) = (Micros(slow.EachMessage), true);
                break;
            case ClockFault clock when Nodes[clock.Node] is { } node:
                node.ClockSkewMicros += Micros(clock.By);
                break;
            case LinkFailureFault failure when Nodes[failure.Node] is { } node:
                foreach (var link in node.Links.OfType<SimLink>().ToList())
                    if (link.Record.Node?.NodeName == SimNode.NameOf(failure.Neighbour)) link.Stop();
                node.Process.Run();
                break;
            case UnlinkFault unlink:
                _unlinked.Add(Pair(unlink.Node, unlink.Neighbour));
                Users.Disconnect(unlink);
                break;
            case ImpostorFault impostor:
                _impostors.Add(new SimMaliciousPeer(this, impostor));
                break;
            case DiskFault disk:
                Begin(disk);
                break;
        }
    }

    private void End(SimulatedFault fault)
    {
        switch (fault)
        {
            case PartitionFault partition:
                Partition(partition.Nodes, -1);
                break;
            case CutFault cut:
                Cut(cut, -1);
                break;
            case BlackholeFault hole:
                Partition([hole.Node], -1);
                break;
            case SlowLinkFault slow:
                Network.Slow(slow.Node, slow.Neighbour, -Micros(slow.Longer));
                break;
            case StopFault { Restarts: true } stop when Nodes[stop.Node] is null && !Options.Absent.Contains(stop.Node):
                _settings[stop.Node] = stop.Then ?? _settings[stop.Node];
                StartNode(stop.Node);
                break;
            case StopFault { Restarts: true } stop when Nodes[stop.Node] is { LeaveBy: not null } leaving:
                // The node is still shutting down gracefully, so restart it once the shutdown has finished.
                leaving.Restart = () =>
                {
                    _settings[stop.Node] = stop.Then ?? _settings[stop.Node];
                    StartNode(stop.Node);
                };
                break;
            case FreezeFault freeze when Nodes[freeze.Node] is { } node:
                node.Process.IsFrozen = false;
                node.ThawedAt = node.Now;
                node.Process.Run();
                break;
            case SlowFault slow when Nodes[slow.Node] is { } node:
                node.MicrosPerMessage = 0;
                break;
            case UnlinkFault unlink:
                _unlinked.Remove(Pair(unlink.Node, unlink.Neighbour));
                Connect(unlink);
                break;
            case ImpostorFault:
                foreach (var impostor in _impostors)
                    if (ReferenceEquals(impostor.Fault, fault)) impostor.IsGone = true;
                break;
            case DiskFault disk:
                End(disk);
                break;
        }
    }

    private void Stop(StopFault stop, SimNode node)
    {
        switch (stop)
        {
            case CrashFault or PowerCutFault:
                Oracle.OnCrashed(node);
                node.Store?.Kill(node, isPowerCut: stop is PowerCutFault);
                Remove(node);
                break;
            case FailFault:
                node.Store?.Close(node);
                node.Node.Fail("a planned failure");
                Oracle.OnEnded(node);
                Remove(node);
                break;
            case LeaveFault:
                Users.Leave(node);
                break;
        }
    }

    private void Remove(SimNode node)
    {
        node.Stop();
        Nodes[node.Index] = null;
        if (node.Restart is { } start) Later(0, start);
    }

    private void Connect(UnlinkFault unlink)
    {
        var (a, b) = Pair(unlink.Node, unlink.Neighbour);
        Users.Connect(a, b);
        if (Options.BothEndsDial) Users.Connect(b, a);
    }

    private void Partition(IEnumerable<int> nodes, int by)
    {
        var inside = nodes.ToHashSet();
        foreach (var (a, b) in Options.Topology.Links)
        {
            if (inside.Contains(a) == inside.Contains(b)) continue;
            Network.Cut(a, b, by);
            Network.Cut(b, a, by);
        }
    }

    private void Cut(CutFault cut, int by)
    {
        Network.Cut(cut.From, cut.To, by);
        if (cut.BothWays) Network.Cut(cut.To, cut.From, by);
    }

    private void StartNode(int index)
    {
        var settings = _settings[index] ?? Options.NodeSettings.GetValueOrDefault(index) ?? Options.Settings;
        // Lower the hop limit. With a very small deduplication window, messages circulate until they reach that limit.
        if (Options.SeenCount > 0) settings = settings with { MaxHops = LowHopLimit };
        var dials = new List<string>();
        foreach (var neighbour in Options.Topology.NeighboursOf(index))
            if ((Options.BothEndsDial || neighbour > index) && !_unlinked.Contains(Pair(index, neighbour)))
                dials.Add(Network.AddressOf(neighbour).Text);
        var node = new SimNode(this, index, Random.NextULong(),
            settings with { Peers = [.. dials.Take(settings.MaxPeers)] });
        Nodes[index] = node;
        Oracle.OnStarted(node);
        node.Start();
        foreach (var subscriber in Options.Subscribers)
            if (subscriber.Node == index) UpdateSubscription(subscriber);
    }

    private static (int, int) Pair(int a, int b) => (Math.Min(a, b), Math.Max(a, b));
}
