using System.Security.Cryptography.X509Certificates;
using Xunit.Abstractions;

namespace FloodActors.Host.Tests;

/// <summary>
/// A full mesh of nodes on fixed ports. Each node runs the current build or the baseline, and can be replaced at the
/// same address.
/// </summary>
internal sealed class MixedBuildNodes : IAsyncDisposable
{
    /// <summary>
    /// By default, Akka's split-brain resolver downs a member that is unreachable for 20 s, and the member's process
    /// then exits. With this setting, the cluster tolerates a stalled process for as long as the flood does.
    /// </summary>
    private const string SlowDowningHocon = "akka.cluster.split-brain-resolver.stable-after = 2 m";

    private readonly TempFolder _directory = new();
    private readonly Dictionary<string, string> _environment = [];
    private readonly int[] _ports;
    private readonly bool _isCluster;
    private readonly ITestOutputHelper _output;

    private MixedBuildNodes(int count, bool isCluster, string hocon, ITestOutputHelper output)
    {
        (_isCluster, _output, _ports, Nodes) = (isCluster, output, new int[count], new NodeProcess[count]);
        for (var i = 0; i < count; i++) _ports[i] = FreePort.Next();
        var shared = $"{TestTimeouts.Hocon}\n{CapacityHocon}\n{hocon}";
        File.WriteAllText(Config, shared);
        File.WriteAllText(CurrentBuildConfig, $"{shared}\n{Label}");
    }

    /// <summary>
    /// A replaced node gets all earlier messages from its peers' in-memory logs, so the logs must hold the whole run,
    /// however slow it is. These limits last for almost an hour at 300 messages a second.
    /// </summary>
    public const string CapacityHocon = "flood { capacity = 1000000, capacity-bytes = 256 MiB }";

    /// <summary>A setting that the upgrade introduces: only the nodes of the current build get it.</summary>
    public const string Label = "flood.label = production";

    public NodeProcess[] Nodes { get; }

    /// <summary>The certificate that all nodes present, or null without TLS.</summary>
    public X509Certificate2? Certificate { get; private set; }

    private string Config => _directory.PathOf("nodes.conf");

    private string CurrentBuildConfig => _directory.PathOf("today.conf");

    /// <summary>Creates nodes that find their peers through cluster membership.</summary>
    public static MixedBuildNodes InCluster(int count, ITestOutputHelper output) =>
        new(count, isCluster: true, $"{NodeProcessCluster.FastClusterHocon}\n{SlowDowningHocon}", output);

    /// <summary>Creates hardened nodes with static peers and TLS certificates from a common authority.</summary>
    public static async Task<MixedBuildNodes> WithTls(int count, ITestOutputHelper output)
    {
        var nodes = new MixedBuildNodes(
            count, isCluster: false, await File.ReadAllTextAsync("hocon/tls.conf"), output);
        await TestCertificateAuthority.Make(nodes._directory.Path);
        var authority = Path.Combine(nodes._directory.Path, "certs", "ca");
        nodes._environment["SSL_CERT_FILE"] = Path.Combine(authority, "ca.pem");
        nodes._environment["SSL_CERT_DIR"] = authority;
        nodes.Certificate = X509CertificateLoader.LoadPkcs12FromFile(
            Path.Combine(nodes._directory.Path, "certs", "node.pfx"), "change-me");
        return nodes;
    }

    /// <summary>Starts or replaces a node, and waits until it is linked with all running nodes.</summary>
    /// <param name="i">The node's index.</param>
    /// <param name="program">The baseline's CLI, or null for the current build.</param>
    public async Task Start(int i, string? program)
    {
        var others = Enumerable.Range(1, Nodes.Length - 1).Select(step => (i + step) % Nodes.Length).ToList();
        // Each node dials only half of the others, so that every pair of nodes is dialled from one side.
        var peerArguments = _isCluster
            ? ["--cluster", .. others.Where(other => Nodes[other] is not null).Take(1).SelectMany(At("--seed"))]
            : others.Take(others.Count / 2).SelectMany(At("--peer"));
        var node = await NodeProcess.StartOf(
            program, _directory.Path, _environment,
            [
                "--name", $"n{i}", "--config", program is null ? CurrentBuildConfig : Config, "--port", $"{_ports[i]}",
                .. peerArguments,
            ]);
        (var replaced, Nodes[i]) = (Nodes[i], node);
        if (replaced is not null) await DisposeAndLog(replaced);
        foreach (var other in others)
        {
            if (Nodes[other] is null) continue;
            var peer = $"n{other}";
            await Until(node, $"the node is connected with {peer}", () => node.Count("connected", peer) > 0);
            if (program is null)
                await Until(node, $"the node has caught up with {peer}", () => node.Count("caught-up", peer) > 0);
        }

        Func<int, IEnumerable<string>> At(string option) => other => [option, $"127.0.0.1:{_ports[other]}"];
    }

    /// <summary>Waits for a condition on one node. Fails at once, with the reason, if any node has exited.</summary>
    public Task Until(NodeProcess node, string what, Func<bool> condition) =>
        Until(node, what, () => ValueTask.FromResult(condition()));

    /// <inheritdoc cref="Until(NodeProcess, string, Func{bool})"/>
    public Task Until(NodeProcess node, string what, Func<ValueTask<bool>> condition) => node.Until(what, async () =>
    {
        if (Array.Find(Nodes, other => other is { HasEnded: true }) is { } exited)
            Assert.Fail($"{exited.Name} exited unexpectedly with code {await exited.WaitForExit()}:\n{exited.Errors}");
        return await condition();
    });

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
            if (node is not null) await DisposeAndLog(node);
        Certificate?.Dispose();
        _directory.Dispose();
    }

    /// <summary>Keeps each node's log in the test output, because a failure may originate on any node.</summary>
    private async Task DisposeAndLog(NodeProcess node)
    {
        var state = node.HasEnded ? $"exit code {await node.WaitForExit()}" : "still running";
        await node.DisposeAsync();
        _output.WriteLine($"Standard error of {node.Name} ({state}):\n{node.Errors}");
    }
}
