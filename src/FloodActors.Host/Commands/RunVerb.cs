using System.CommandLine;
using FloodActors.Host.Configuration;
using FloodActors.Host.Output;

namespace FloodActors.Host.Commands;

/// <summary>Declares <c>flood run</c>.</summary>
internal static class RunVerb
{
    public const string Name = "run";

    public static Command Create()
    {
        var command = new CliSubcommand(
            Name,
            "Starts a node (the default verb). Each line of standard input is a message; /help lists the commands.",
            "flood --name alice --port 4053",
            "flood --name bob --peer 127.0.0.1:4053",
            "flood --name alice --port 4053 --store alice.db",
            "flood --config node.conf --json < lines.txt",
            "flood --http 127.0.0.1:8080 --listen-json 127.0.0.1:9000");
        var name = command.AddText(
            "--name", "NAME", "The id under which other nodes know this one. Default: its address.");
        var config = command.AddConfig();
        var tls = new TlsOptions(command);
        var hostname = command.AddHostname();
        var publicHostname = command.AddText(
            "--public-hostname", "HOST",
            "The host name or address that other nodes dial, if it differs from --hostname: behind NAT, in a "
                + "container, or with --hostname 0.0.0.0. Default with 0.0.0.0: an address of this machine.");
        var port = command.AddNumber(
            "--port", 0, 65535, "PORT", "The port to listen on; 0 selects a free port. Default: 0.");
        var peers = command.AddAddresses("--peer", "A node to link with.");
        var capacity = command.AddNumber(
            "--capacity", 1, 10_000_000, "N",
            "How many recent messages to retain in memory, as listed by /data. Default: 100.");
        var messageId = command.AddMessageId(
            "How messages are deduplicated: content (equal texts are one message) or sequence (each append is a "
                + "new message). Must be the same on all nodes. Default: content.");
        var store = command.AddText(
            "--store", "FILE", "The file in which the node persists its messages and keys across restarts.");
        var cluster = command.AddFlag(
            "--cluster", "Use the members of an Akka cluster as peers. Without --seed, starts a new cluster.");
        var seeds = command.AddAddresses(
            "--seed", "A node through which to find all others, or a member of the cluster to join.");
        var discover = command.AddText(
            "--discover", "NAME",
            "Discover peers under this service name with Akka.Discovery: in DNS, or by the configured method.");
        var listenJson = command.AddAddresses(
            "--listen-json",
            "Where to listen for peers that speak JSON over TCP, such as those written in JavaScript.");
        var connectJson = command.AddAddresses(
            "--connect-json", "A JSON peer to connect to; the node reconnects automatically.");
        var http = command.AddText(
            "--http", "HOST:PORT",
            "Where to serve the dashboard, /metrics, /healthz and /api. Anyone who reaches it can read and "
                + "append: keep it on 127.0.0.1.");
        var noSearch = command.AddFlag(
            "--http-no-search", "Do not let the clients of --http list or search stored and scheduled messages.");
        var json = command.AddFlag("--json", "Write one JSON object per line to standard output, and nothing else.");
        var quiet = command.AddFlag(
            "--quiet", "Do not print the flood's messages, so that a service's log contains no payloads.");
        command.SetAction(parsed =>
        {
            var file = parsed.GetValue(config);
            if (file is null && (file = DefaultConfigFile.Find()) is not null)
                StandardError.WriteLine(
                    $"* using settings from {file}; pass --config FILE for another file, or --config /dev/null for "
                        + $"none");
            var options = new NodeOptions
            {
                ConfigFile = file,
                Name = parsed.GetValue(name),
                Hostname = parsed.GetValue(hostname),
                PublicHostname = parsed.GetValue(publicHostname),
                Port = parsed.GetValue(port),
                Peers = parsed.AddressesOrNull(peers) ?? VerbOptions.PeersOfEnvironment(),
                Capacity = parsed.GetValue(capacity),
                MessageId = VerbOptions.MessageIdOf(parsed.GetValue(messageId)),
                Store = parsed.GetValue(store),
                ListenJson = parsed.AddressesOrNull(listenJson),
                ConnectJson = parsed.AddressesOrNull(connectJson),
                Cluster = parsed.GetValue(cluster),
                Seeds = parsed.AddressesOrNull(seeds),
                Discover = parsed.GetValue(discover),
            };
            return RunCommand.Run(
                tls.Apply(parsed, options), parsed.GetValue(http), allowsSearch: !parsed.GetValue(noSearch),
                parsed.GetValue(json), parsed.GetValue(quiet));
        });
        return command;
    }
}
