using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace FloodActors.Host.Tests;

/// <summary>Starts nodes with the sample files in hocon/, overriding the ports with free ones.</summary>
[Trait("Tier", "Integration")]
public sealed class ConfigurationTests : InFolder
{
    [Fact]
    public async Task Single_node_sample_configuration_sets_the_node_name_and_accepts_a_peer()
    {
        await using var node = await NodeProcess.StartWith("--config", "hocon/one-node.conf", "--port", "0");
        Assert.Equal("one", node.Name);
        await using var other = await NodeProcess.Start("other", "--peer", node.Address);
        await node.Connected("other");
    }

    [Fact]
    public async Task Nodes_of_the_three_node_sample_configuration_connect_regardless_of_start_order()
    {
        var ports = new[] { "a", "b", "c" }.ToDictionary(name => name, _ => FreePort.Next());
        string[] Arguments(string name) =>
            ["--config", $"hocon/node-{name}.conf", "--port", $"{ports[name]}",
                .. ports.Where(p => p.Key != name).SelectMany(p => new[] { "--peer", $"127.0.0.1:{p.Value}" })];
        await using var c = await NodeProcess.StartWith(Arguments("c"));
        await using var a = await NodeProcess.StartWith(Arguments("a"));
        await using var b = await NodeProcess.StartWith(Arguments("b"));
        foreach (var (node, peers) in new[] { (a, "bc"), (b, "ac"), (c, "ab") })
            foreach (var peer in peers) await node.Connected($"{peer}");
        await b.Type("hello");
        await a.Until("the message has arrived", () => a.Received.SequenceEqual(["hello"]));
        await c.Until("the message has arrived", () => c.Received.SequenceEqual(["hello"]));
    }

    [Theory]
    [InlineData("127.0.0.1"), InlineData("::1")]
    public async Task Container_sample_configuration_takes_its_settings_from_environment_variables(string host)
    {
        if (!HasAddress(host)) return;
        const string Config = "hocon/container.conf";
        await using var one = await NodeProcess.StartIn(
            AppContext.BaseDirectory, new() { ["FLOOD_HOST"] = host, ["FLOOD_PORT"] = "0",
                ["FLOOD_NAME"] = "one" }, "--config", Config);
        Assert.Equal("one", one.Name);
        await using var two = await NodeProcess.StartIn(
            AppContext.BaseDirectory,
            new() { ["FLOOD_HOST"] = host, ["FLOOD_PORT"] = "0", ["FLOOD_PEER_2"] = one.Address,
                ["FLOOD_CAPACITY"] = "1" },
            "--config",
            Config);
        Assert.Equal(two.Address, two.Name);
        await two.Connected("one");
        await two.Type("first");
        await two.Type("second");
        await two.Until("the oldest message is dropped", () => two.Count("dropped") == 1);
    }

    [Theory]
    [InlineData("a", 4061, 4062), InlineData("b", 4062, 4061), InlineData("c", 4063, 4061, 4062)]
    public async Task Three_node_sample_files_link_every_pair_and_none_dials_the_optional_third_node(
        string name, int port, params int[] peers)
    {
        var config = Akka.Configuration.ConfigurationFactory.ParseString(
            await File.ReadAllTextAsync($"hocon/node-{name}.conf"));
        Assert.Equal(port, config.GetInt("akka.remote.dot-netty.tcp.port"));
        Assert.Equal(peers.Select(peer => $"127.0.0.1:{peer}"), config.GetStringList("flood.peers"));
    }

    [Fact]
    public async Task Leaf_nodes_exchange_messages_through_the_hub()
    {
        await using var hub = await NodeProcess.StartWith("--config", "hocon/hub.conf", "--port", "0");
        Assert.Equal("hub", hub.Name);
        await using var one = await NodeProcess.StartWith("--config", "hocon/leaf.conf", "--peer", hub.Address);
        await using var two = await NodeProcess.StartWith("--config", "hocon/leaf.conf", "--peer", hub.Address);
        Assert.NotEqual(one.Name, two.Name);
        await one.Connected("hub");
        await two.Connected("hub");
        await one.Type("hello");
        await two.Until("the message has arrived", () => two.Received.SequenceEqual(["hello"]));
    }

    [ToolFact("openssl")]
    public async Task TLS_nodes_link_only_with_a_certificate_from_the_trusted_authority()
    {
        await MakeCertificates("certs");
        await MakeCertificates("strangers");
        var ours = Path.Combine(Folder, "certs", "ca");
        var config = Path.GetFullPath("hocon/tls.conf");
        await using var a = await NodeProcess.StartIn(Folder, Trusting(ours), "--config", config, "--name", "a",
            "--port", "0");
        await using var b = await NodeProcess.StartIn(Folder, Trusting(ours), "--config", config, "--name", "b",
            "--port", "0", "--peer", a.Address);
        await a.Connected("b");
        await b.Type("secret");
        await a.Until("the message has arrived", () => a.Received.SequenceEqual(["secret"]));

        // The untrusted node trusts the test's CA, but its own certificate comes from another CA, so node "a" must
        // refuse it.
        var strangers = Path.Combine(Folder, "strangers.conf");
        await File.WriteAllTextAsync(strangers, (await File.ReadAllTextAsync(config))
            .Replace("certs/node.pfx", "strangers/node.pfx", StringComparison.Ordinal));
        await using var stranger = await NodeProcess.StartIn(Folder, Trusting(ours), "--config", strangers,
            "--name", "stranger", "--port", "0", "--peer", a.Address);
        await using var plain = await NodeProcess.Start("plain", "--peer", a.Address);
        await stranger.Until("the peer is reported unreachable", () => stranger.Count("unreachable") == 1);
        await plain.Until("the peer is reported unreachable", () => plain.Count("unreachable") == 1);
        await b.Type("still secret");
        await a.Until("the other nodes keep delivering", () => a.Received.SequenceEqual(["secret", "still secret"]));
        Assert.Equal(["b"], a.Of("connected").Select(e => e.Peer).Distinct());
        Assert.Empty(stranger.Received.Concat(plain.Received));

        // Dialling an untrusted node or a node without TLS is reported, and no process exits.
        await a.Type($"/connect {stranger.Address}");
        await a.Type($"/connect {plain.Address}");
        await a.Until("both peers are reported unreachable", () => a.Count("unreachable") == 2);
        await using var c = await NodeProcess.StartIn(Folder, Trusting(ours), "--config", config, "--name", "c",
            "--port", "0");
        await a.Type($"/connect {c.Address}");
        await a.Connected("c");
        foreach (var node in new[] { stranger, plain, c })
        {
            await node.Type("/quit");
            Assert.Equal(0, await node.WaitForExit());
        }
    }

    [ToolFact("openssl")]
    public async Task TLS_cluster_is_joined_by_the_host_and_port_of_a_member()
    {
        await MakeCertificates("certs");
        var ours = Path.Combine(Folder, "certs", "ca");
        await using var first = await Start("first");
        await using var second = await Start("second", "--seed", first.Address);
        await first.Connected("second");

        Task<NodeProcess> Start(string name, params string[] arguments) => NodeProcess.StartIn(
            Folder, Trusting(ours),
            ["--config", Path.GetFullPath("hocon/tls.conf"), "--name", name, "--port", "0", "--cluster", .. arguments]);
    }

    [ToolFact("openssl")]
    public async Task TLS_options_link_with_both_sample_files_and_a_local_command_finds_the_certificates()
    {
        await MakeCertificates("certs");
        // A command finds the nodes that share its data directory.
        Dictionary<string, string> user =
            new() { ["FLOOD__TLS__PASSWORD"] = "change-me", ["XDG_DATA_HOME"] = Folder };
        await using var hub = await NodeProcess.StartIn(
            Folder, user, "--tls-cert", "certs/node.pfx", "--tls-ca", "certs/ca/ca.pem");
        await using var files = await Join("hocon/tls-files.conf", user);
        await using var akka = await Join("hocon/tls.conf", Trusting(Path.Combine(Folder, "certs", "ca")));
        var (exitCode, _, error) = await CliProcessRunner.RunWith("", user, "send", "--peer", hub.Address, "hello");
        Assert.True(exitCode == 0, error);
        foreach (var node in new[] { hub, files, akka })
            await node.Until("the message has arrived", () => node.Received.SequenceEqual(["hello"]));

        Task<NodeProcess> Join(string file, Dictionary<string, string> environment) => NodeProcess.StartIn(
            Folder, environment, "--config", Path.GetFullPath(file), "--port", "0", "--peer", hub.Address);
    }

    [ToolTheory("openssl", needsLinux: true)]
    [InlineData("0.0.0.0:0", true, 1), InlineData("127.0.0.1:0", true, 0), InlineData("0.0.0.0:0", false, 0)]
    public async Task Node_with_TLS_reports_each_public_listener_without_it(string address, bool hasTls, int lines)
    {
        if (hasTls) await MakeCertificates("certs");
        string[] tls = hasTls ? ["--tls-cert", "certs/node.pfx", "--tls-ca", "certs/ca/ca.pem"] : [];
        await using var node = await NodeProcess.StartIn(
            Folder, new() { ["FLOOD__TLS__PASSWORD"] = hasTls ? "change-me" : "" },
            [.. tls, "--http", address, "--listen-json", address]);
        await node.Ask("/stats", "stats");
        await node.Signal("TERM");
        await node.WaitForExit();

        Assert.Equal(lines, node.Errors.AsSpan().Count("TLS does not cover the HTTP listener"));
        Assert.Equal(lines, node.Errors.AsSpan().Count("TLS does not cover the JSON listener"));
    }

    private static Dictionary<string, string> Trusting(string directory) =>
        new() { ["SSL_CERT_FILE"] = Path.Combine(directory, "ca.pem"), ["SSL_CERT_DIR"] = directory };

    private async Task MakeCertificates(string directory)
    {
        var run = await Process.RunAndCaptureTextAsync(
            "bash", [Path.GetFullPath("hocon/make-certs.sh"), Path.Combine(Folder, directory), "node"]);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
    }

    /// <summary>
    /// Returns true if this machine can listen on the address. Containers often have no IPv6 address even though the
    /// kernel supports IPv6.
    /// </summary>
    private static bool HasAddress(string host)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Parse(host), 0);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
