namespace FloodActors.Tests.Actors;

/// <summary>
/// Injects network faults between nodes, with any transport. Each node advertises the port of a <see cref="TcpProxy"/>
/// that forwards to its real port.
/// </summary>
internal sealed class ProxiedNetwork : IDisposable
{
    private readonly List<TcpProxy> _proxies = [];
    private bool _isCut;

    /// <summary>Adds a proxy, and returns the HOCON for the node behind it.</summary>
    public string Connect() => Connect(FreePort.Next());

    /// <inheritdoc cref="Connect()"/>
    /// <param name="port">The node's real port.</param>
    public string Connect(int port)
    {
        var proxy = new TcpProxy(port) { ClosesWithReset = true };
        if (_isCut) proxy.Pause();
        _proxies.Add(proxy);
        return $"akka.remote.dot-netty.tcp {{ port = {port}, public-port = {proxy.Port} }}";
    }

    /// <inheritdoc cref="TcpProxy.Pause"/>
    public void Cut()
    {
        _isCut = true;
        _proxies.ForEach(proxy => proxy.Pause());
    }

    /// <inheritdoc cref="TcpProxy.Resume"/>
    public void Heal()
    {
        _isCut = false;
        _proxies.ForEach(proxy => proxy.Resume());
    }

    /// <inheritdoc cref="TcpProxy.ReplayAbandonedDialsAsync"/>
    public Task ReplayAbandonedDials() => Task.WhenAll(_proxies.Select(proxy => proxy.ReplayAbandonedDialsAsync()));

    /// <summary>Resets all connections at both ends.</summary>
    public void Reset() => _proxies.ForEach(proxy => proxy.CloseConnections());

    public void Dispose() => _proxies.ForEach(proxy => proxy.Dispose());
}
