using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.TestKit;

/// <content>Starts, stops, kills, restarts and replaces nodes.</content>
public sealed partial class FloodNetwork
{
    private const string RemotingDefaults = """
        akka {
          loglevel = WARNING
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          remote.retry-gate-closed-for = 200ms
        }
        """;

    private readonly ConcurrentDictionary<int, string> _storePaths = [];
    private int _storeCount;

    /// <summary>Makes a node leave gracefully, and stops its actor system if each node has its own.</summary>
    public async Task StopAsync(int index)
    {
        _nodes[index].IsStopped = true;
        if (_sharedSystem is null) await _nodes[index].System.Terminate().ConfigureAwait(false);
        else await _nodes[index].Flood.LeaveAsync().ConfigureAwait(false);
        await RecordLogEndsAsync(index).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops a node as if its process had crashed: the node does not drain its links, tell its peers or hand over the
    /// work of its consumer groups. Completes when its peers have reported the link as timed out, which they do without
    /// waiting for <c>peer-timeout</c>.
    /// </summary>
    /// <remarks>
    /// Unlike in a real crash, the store completes its pending writes. In a shared actor system, the application's
    /// actors keep running.
    /// </remarks>
    /// <param name="index">The node.</param>
    /// <param name="cancellation">Cancels the wait. The node may still stop.</param>
    public Task KillAsync(int index, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => KillNodeAsync(_nodes[index]), cancellation);

    /// <summary>
    /// Starts a node again with its name, its store and its links. A node that is still running leaves gracefully
    /// first. Completes when its links to running nodes are up.
    /// </summary>
    /// <param name="index">The node.</param>
    /// <param name="cancellation">Cancels the call, which may leave the node stopped or not yet linked.</param>
    /// <returns>The new node. Its <see cref="Flood"/> is a new object, so subscribe to it again.</returns>
    public Task<FloodTestNode> RestartAsync(int index, CancellationToken cancellation = default) =>
        StartAgainAsync(index, _storePaths[_nodes[index].Index], cancellation);

    /// <summary>Like <see cref="RestartAsync"/>, but with an empty store, as after the loss of a disk.</summary>
    /// <inheritdoc cref="RestartAsync"/>
    /// <exception cref="InvalidOperationException">The test has chosen the node's store path itself.</exception>
    public Task<FloodTestNode> ReplaceAsync(int index, CancellationToken cancellation = default)
    {
        var path = _nodes[index].Flood.Settings.StorePath;
        if (path.Length > 0 && path != _storePaths[index])
            throw new InvalidOperationException(
                $"The network did not create the store '{path}' of {_nodes[index].Name}, so it cannot replace it. "
                + "Set FloodNetworkOptions.Stores instead of StorePath, or delete the file and call RestartAsync.");
        return StartAgainAsync(index, NewStorePath(index), cancellation);
    }

    private async Task KillNodeAsync(FloodTestNode node)
    {
        node.IsStopped = true;
        node.System.Stop(node.Flood.Actor);
        await node.Flood.Released.ConfigureAwait(false);
        await RecordLogEndsAsync(node.Index).ConfigureAwait(false);
        await DropLinksToAsync(node).ConfigureAwait(false);
        if (_sharedSystem is null) await TerminateQuietlyAsync(node.System).ConfigureAwait(false);
    }

    private async Task<FloodTestNode> StartAgainAsync(int index, string storePath, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (!_nodes[index].IsStopped) await StopAsync(index).WaitAsync(cancellation).ConfigureAwait(false);
        // After a cancelled call, the node may still be stopping and hold its store.
        await _nodes[index].Flood.Released.WaitAsync(cancellation).ConfigureAwait(false);
        await DropLinksToAsync(_nodes[index]).WaitAsync(cancellation).ConfigureAwait(false);
        // The start is not cancellable, because the network must record the new node in order to dispose it.
        var node = _nodes[index] = await StartNodeAsync(index, storePath).ConfigureAwait(false);
        var peers = _links.Keys.Where(link => link.A == index || link.B == index)
            .Select(link => link.A == index ? link.B : link.A);
        await Task.WhenAll(peers.Select(peer => LinkAsync(index, peer))).WaitAsync(cancellation).ConfigureAwait(false);
        return node;
    }

    /// <summary>
    /// Makes every running node close its link to a stopped node as timed out, and stop redialling it. Another test may
    /// reuse the stopped node's port, and a restarted node must get only the links that the test defines.
    /// </summary>
    private async Task DropLinksToAsync(FloodTestNode stopped)
    {
        foreach (var node in Running.Where(node => !node.Flood.Completion.IsCompleted).ToList())
        {
            await node.Flood.Invoke(state =>
            {
                var link = state.State.Peers.Find(peer => peer.Id == stopped.Name && peer.Connected)?.Link;
                link?.Driver.End(LinkEnd.Timeout, $"the test stopped {stopped.Name}");
                return link;
            }).ConfigureAwait(false);
            await EventuallyAsync(
                async () => !await IsLinkedAsync(node, stopped).ConfigureAwait(false),
                () => $"{node.Name} is still linked with {stopped.Name}").ConfigureAwait(false);
            await node.Flood.DisconnectAsync(stopped.Name).ConfigureAwait(false);
        }
    }

    private string NewStorePath(int index) => _storeFolder is null
        ? "" : Path.Combine(_storeFolder, $"n{index}-{Interlocked.Increment(ref _storeCount)}.db");

    private async Task<FloodTestNode> StartNodeAsync(int index, string storePath)
    {
        _storePaths[index] = storePath;
        var system = _sharedSystem ?? ActorSystem.Create(
            "flood", ConfigurationFactory.ParseString(_options.Hocon)
                .WithFallback(ConfigurationFactory.ParseString(RemotingDefaults)));
        var floodName = _sharedSystem is null ? Flood.DefaultName : $"net{_number}-n{index}";
        try
        {
            var node = new FloodTestNode(
                index, system, callbacks => Flood.Start(system, callbacks, Configure, floodName));
            if (node.Flood.Settings.StorePath.Length > 0) await node.RecordRecoveredAsync().ConfigureAwait(false);
            return node;
        }
        catch when (_sharedSystem is null)
        {
            await TerminateQuietlyAsync(system).ConfigureAwait(false);
            throw;
        }

        FloodSettings Configure(FloodSettings settings)
        {
            settings = settings with { NodeName = $"n{index}" };
            if (storePath.Length > 0) settings = settings with { StorePath = storePath };
            return (_options.Configure?.Invoke(settings) ?? settings) with { NodeName = settings.NodeName };
        }
    }
}
