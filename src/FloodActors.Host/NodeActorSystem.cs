using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Cluster;
using FloodActors.Discovery;
using FloodActors.Host.Configuration;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using FloodActors.Remoting;
using FloodActors.Sections;
using FloodActors.Streams;

namespace FloodActors.Host;

/// <summary>Starts and stops the actor system that hosts a node's flood.</summary>
internal sealed class NodeActorSystem
{
    private readonly ActorSystem _system;
    private readonly StartupLogBuffer _logs;

    private NodeActorSystem(ActorSystem system, StartupLogBuffer logs, LocalNodeDescription profile) =>
        (_system, _logs, Profile) = (system, logs, profile);

    /// <summary>The node's name, address and other details, which the admin socket and the dashboard report.</summary>
    public LocalNodeDescription Profile { get; }

    public Flood Flood => Profile.Flood;

    public DialResultRegistry Dials => DialResultRegistry.Of(_system);

    /// <summary>HOST:PORT, as other nodes dial it.</summary>
    public string Address => Profile.Address;

    /// <summary>The id under which other nodes know this one.</summary>
    public string Name => Profile.Name;

    /// <summary>Completes when the node has stopped for any reason.</summary>
    public Task Ended => Task.WhenAny(_system.WhenTerminated, Flood.Completion);

    /// <summary>After an unexpected stop, waits until the actor system has terminated and returns the reason.</summary>
    public async Task<string> EndAsync()
    {
        // A coordinated shutdown also stops the flood, so the flood is the cause only if no shutdown is running.
        if (CoordinatedShutdown.Get(_system).ShutdownReason is null)
        {
            await _system.Terminate();
            return $"the flood stopped unexpectedly: {(await Flood.Completion).Reason} See the log, then restart the "
                + $"node.";
        }
        await _system.WhenTerminated;
        return "the actor system terminated, because the cluster downed this member or Akka hit a fatal error. See "
            + "the log, fix the cause, and restart the node.";
    }

    /// <summary>
    /// Returns the reason why the node is not ready, or null if it is ready. A node is ready if it has received the
    /// messages and keys that its peers already had (the initial sync), or has no peers to link with.
    /// </summary>
    public async Task<string?> WhyNotReadyAsync(CancellationToken cancellation)
    {
        if (Flood.Completion.IsCompleted) return "the flood has stopped";
        var stats = await Flood.StatsAsync();
        if (stats.Store?.Failure is { } failing && Flood.Settings.StoreOnFailure == StoreFailurePolicy.Refuse)
            return $"appends are rejected because store writes are failing: {failing}";
        if (stats.StaleStoreWait is { } stale) return stale;
        if (Flood.Settings.AloneAfter > TimeSpan.Zero && stats.IsCaughtUp) return null;
        if (stats.Peers > 0)
            return stats.IsCaughtUp ? null : "the initial sync with its peers is not complete";
        var config = _system.Settings.Config;
        if (NodeOptions.IsClustered(config))
        {
            var members = (await ClusterFlood.Get(_system).ViewAsync(cancellation)).Members;
            // Check for this node's own address, because the member list may contain other nodes before this one has
            // joined.
            return !members.Contains(Akka.Cluster.Cluster.Get(_system).SelfAddress.ToString())
                ? "the node has not joined the cluster yet"
                : members.Count == 1 ? null : "the node has no links";
        }
        if (NodeOptions.IsDiscovered(config))
        {
            var view = await DiscoveredFlood.Get(_system).ViewAsync(cancellation);
            return stats.IsCaughtUp ? null
                : view.Failure is { } failure ? $"the node has no links, and peer discovery is failing: {failure}"
                : "the node has no links";
        }
        var mayBeAlone = Flood.Settings.Seeds.Count > 0 ? stats.IsCaughtUp : Flood.Settings.Peers.Count == 0;
        return mayBeAlone ? null : "the node has no links";
    }

    /// <summary>Starts a node.</summary>
    /// <param name="config">The complete configuration.</param>
    /// <param name="callbacks">Callbacks that are registered before the node starts.</param>
    /// <param name="configure">Adjusts the settings that were read.</param>
    /// <param name="configFile">The user's configuration file, if any.</param>
    /// <exception cref="HostException">A setting is invalid, or the port is in use.</exception>
    public static async Task<NodeActorSystem> Start(Config config, FloodCallbacks callbacks,
        Func<FloodSettings, FloodSettings> configure, string? configFile = null)
    {
        callbacks = callbacks with { BelongsToLibrary = true };
        var logs = new StartupLogBuffer();
        ActorSystem? system = null;
        try
        {
            NodeAddressSettings.Check(config, VariableWith);
            if (TlsFiles.Read(config) is null) TlsCertificateCheck.Check(config);
            system = ActorSystem.Create(NodeOptions.SystemNameOf(config),
                ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), logs));
            var address = ((ExtendedActorSystem)system).Provider.DefaultAddress;
            if (address.Host is null) throw HostException.Usage(
                "akka.actor.provider must be remote or cluster: without remoting, a node cannot have peers.");
            var flood = NodeOptions.IsClustered(config)
                ? StartClustered(system, callbacks, configure)
                : NodeOptions.IsDiscovered(config)
                    ? DiscoveredFlood.Start(system, callbacks, configure).Flood
                    : Flood.Start(system, callbacks, configure);
            logs.Release();
            return new NodeActorSystem(
                system, logs, ProfileOf(flood, NodeAddressFormatter.Of($"{address}"), config, configFile));
        }
        // Treat every startup failure as a configuration error. The exception is more informative than Akka's log.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            logs.Discard();
            if (system is not null) await system.Terminate();
            throw e as HostException ?? HostException.Usage(Explain(e, config), e);
        }
    }

    /// <summary>
    /// Starts the listeners and outbound connections for peers that exchange plain JSON over TCP. They stop with the
    /// node. Null arguments default to the HOCON settings.
    /// </summary>
    /// <returns>The addresses of the listeners that were given port 0, with the ports that the OS assigned.</returns>
    /// <exception cref="HostException">An address is invalid, or a port is in use.</exception>
    public async Task<IReadOnlyList<string>> StartJson(IReadOnlyList<string>? listen, IReadOnlyList<string>? connect)
    {
        try
        {
            var settings = FloodStreamsSettings.Read(_system.Settings.Config);
            settings = settings with { Listen = listen ?? settings.Listen, Connect = connect ?? settings.Connect };
            var started = await Flood.StartJsonAsync(settings);
            foreach (var listener in started.Listeners) WarnIfOutsideTls("JSON", listener.LocalEndPoint);
            return
            [
                .. started.Listeners.Zip(settings.Listen)
                    .Where(pair => HostPort.TryParse(pair.Second, 0, out var asked, out _) && asked.Port == 0)
                    .Select(pair => pair.First.LocalEndPoint.ToString()),
            ];
        }
        catch (Exception e) when (e is FloodConfigurationException or FloodStreamException)
        {
            await _system.Terminate();
            throw HostException.Usage(e.Message, e);
        }
    }

    /// <summary>Warns if the node has TLS, and other machines can reach one of its clear-text listeners.</summary>
    public void WarnIfOutsideTls(string protocol, IPEndPoint listener)
    {
        if (TlsChecks.ListensInClearText(_system) || IPAddress.IsLoopback(listener.Address)) return;
        StandardError.WriteLine(
            $"flood: TLS does not cover the {protocol} listener on {listener}, which serves anyone in clear text. "
            + "Bind it to 127.0.0.1, or restrict access to its port.");
    }

    /// <summary>Logs a message at Info level.</summary>
    public void LogInfo(string text) => _system.Log.Info(text);

    /// <summary>Leaves the flood gracefully: sends outstanding messages to the peers and notifies them.</summary>
    public Task LeaveAsync() => CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ClrExitReason.Instance);

    /// <summary>
    /// Shuts the node down gracefully without log output, because the calling command reports the outcome itself.
    /// </summary>
    public Task LeaveSilentlyAsync()
    {
        _logs.Discard();
        return LeaveAsync();
    }

    /// <summary>
    /// Starts the flood on a cluster member. If no seed nodes are configured, the node forms a new cluster by joining
    /// itself.
    /// </summary>
    private static Flood StartClustered(ActorSystem system, FloodCallbacks callbacks,
        Func<FloodSettings, FloodSettings> configure)
    {
        var flood = ClusterFlood.Start(system, callbacks, configure).Flood;
        var cluster = Akka.Cluster.Cluster.Get(system);
        if (cluster.Settings.SeedNodes.IsEmpty) cluster.Join(cluster.SelfAddress);
        return flood;
    }

    private static LocalNodeDescription ProfileOf(Flood flood, string address, Config config, string? configFile)
    {
        // With TLS, the command that is printed for starting further nodes names this configuration file, because those
        // nodes need its certificates.
        var tlsFile = NodeOptions.HasTls(config) ? configFile : null;
        return new LocalNodeDescription(flood)
        {
            TlsFile = tlsFile,
            JoinCommand = JoinCommandLineBuilder.For(
                address, flood.Settings.MessageId, tlsFile, config.GetString("flood.node-name", "")),
        };
    }

    /// <summary>
    /// Finds a <c>FLOOD*</c> environment variable with this value, so that an error can name the likely source.
    /// </summary>
    private static string? VariableWith(string value) => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(name => name.StartsWith("FLOOD", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        .FirstOrDefault(name => Environment.GetEnvironmentVariable(name) == value);

    private static string Explain(Exception e, Config config)
    {
        const string Tcp = "akka.remote.dot-netty.tcp";
        var tcp = $"{config.GetString($"{Tcp}.hostname", "")}:{config.GetString($"{Tcp}.port", "")}";
        foreach (var cause in Causes(e))
        {
            if (cause is FloodConfigurationException) return cause.Message;
            if (cause is SocketException socket) return Explain(socket, tcp);
            if (cause.GetType().FullName == "DotNetty.Transport.Channels.ChannelException")
                return $"cannot listen on {tcp}: {cause.Message}";
        }
        var deepest = Causes(e).Last();
        return $"the node cannot start: {ExceptionFormatter.Of(deepest)}";
    }

    private static string Explain(SocketException e, string tcp) => e.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse =>
            $"cannot listen on {tcp}: the port is in use. Choose another with --port, or 0 for a free one.",
        SocketError.AddressNotAvailable => $"cannot listen on {tcp}: it is not an address of this machine.",
        SocketError.AccessDenied => $"cannot listen on {tcp}: permission denied.",
        SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData =>
            $"cannot listen on {tcp}: the host name is not known.",
        _ => $"cannot listen on {tcp}: {e.Message}",
    };

    private static IEnumerable<Exception> Causes(Exception e)
    {
        for (Exception? cause = e; cause is not null; cause = cause.InnerException)
        {
            yield return cause;
            if (cause is not AggregateException { InnerExceptions.Count: > 1 } several) continue;
            foreach (var inner in several.InnerExceptions.SelectMany(Causes)) yield return inner;
            yield break;
        }
    }
}
