using FloodActors.Cluster;
using FloodActors.Discovery;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting;

/// <summary>The options of <c>WithFlood</c> and <c>AddFloodNode</c>.</summary>
public class FloodHostingOptions
{
    /// <summary>The name of the flood, which distinguishes several floods in an actor system.</summary>
    public string Name { get; set; } = Flood.DefaultName;

    /// <summary>
    /// A configuration section with the keys of <c>reference.conf</c>, in HOCON style (<c>max-lag</c>) or .NET style
    /// (<c>MaxLag</c>). Durations are <c>5s</c> or <c>00:00:05</c>. The section takes precedence over HOCON. An unknown
    /// key or invalid value fails the start with an error that names the key.
    /// </summary>
    public IConfiguration? Configuration { get; set; }

    /// <summary>Changes the settings in code, with precedence over all configuration.</summary>
    public Func<FloodSettings, FloodSettings>? Configure { get; set; }

    /// <summary>Callbacks that receive every event from the start of the node.</summary>
    public FloodCallbacks? Callbacks { get; set; }

    /// <summary>
    /// Whether the actor system's port accepts only the flood's own messages, so that other processes cannot reach the
    /// system's other actors. See <see cref="FloodHardening.Config"/>.
    /// <para>
    /// If one flood sets this option, it applies to the whole actor system. It cannot be used with Akka.Cluster:
    /// startup fails, because the cluster's messages would be refused.
    /// </para>
    /// </summary>
    public bool Hardened { get; set; }

    /// <summary>
    /// Whether to apply Akka settings that reduce the CPU use of an idle node. They include a scheduler that sleeps
    /// until its next deadline, and they turn off the log of dead letters. The
    /// application's HOCON takes precedence. The default is true for <c>AddFloodNode</c> without
    /// <c>configureAkka</c>, and in a project with <c>&lt;FloodQuiet&gt;true&lt;/FloodQuiet&gt;</c>.
    /// </summary>
    public bool Quiet { get; set; } = AppContext.TryGetSwitch(LowIdleCpuConfig.Switch, out var isQuiet) && isQuiet;

    /// <summary>
    /// Whether to add the health checks <c>flood-live</c> and <c>flood-ready</c>, with the suffix <c>-NAME</c> for a
    /// named flood.
    /// </summary>
    public bool HealthChecks { get; set; } = true;

    /// <summary>
    /// Whether to open a local, read-only admin socket for the CLI. The same user on this machine can then inspect the
    /// flood with <c>flood peers</c>, <c>stats</c>, <c>keys</c> and <c>get</c>.
    /// </summary>
    public bool AdminSocket { get; set; } = true;

    /// <summary>
    /// The number of connected peers that the health check <c>flood-ready</c> requires. With fewer peers the check is
    /// degraded, unless the cluster or service discovery lists no other node. A node of <c>AddFloodNode</c> with a
    /// loopback address, and without seeds, peers or discovery, is also ready alone unless this value exceeds 1.
    /// </summary>
    public int ReadyPeers { get; set; } = 1;

    /// <summary>The keys of <see cref="Configuration"/> that configure the actor system instead of the flood.</summary>
    internal IReadOnlyCollection<string> NodeKeys { get; set; } = [];

    /// <summary>The section <c>Instances:NAME</c>, if <c>AddFloodNode</c> has found the flood there.</summary>
    internal IConfigurationSection? InstanceSection { get; set; }

    /// <summary>Whether <c>AddFloodNode</c> has added the flood.</summary>
    internal bool IsFromNode => NodeKeys.Count > 0 || InstanceSection is not null;

    /// <summary>The host's whole configuration; null if the registration has no access to the services.</summary>
    internal IConfiguration? HostConfiguration { get; set; }
}

/// <summary>The options of <c>WithClusteredFlood</c>.</summary>
public sealed class ClusteredFloodHostingOptions : FloodHostingOptions
{
    /// <summary>
    /// Overrides the cluster settings in code. The function receives the settings that were read from
    /// <c>flood.cluster</c>, or from <c>Cluster</c> in <see cref="FloodHostingOptions.Configuration"/>.
    /// </summary>
    public Func<ClusterFloodSettings, ClusterFloodSettings>? ConfigureCluster { get; set; }
}

/// <summary>The options of <c>WithDiscoveredFlood</c>.</summary>
public sealed class DiscoveredFloodHostingOptions : FloodHostingOptions
{
    /// <summary>
    /// Overrides the discovery settings in code. The function receives the settings that were read from
    /// <c>flood.discovery</c>, or from <c>Discovery</c> in <see cref="FloodHostingOptions.Configuration"/>.
    /// </summary>
    public Func<DiscoverySettings, DiscoverySettings>? ConfigureDiscovery { get; set; }
}
