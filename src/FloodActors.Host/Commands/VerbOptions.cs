using System.CommandLine;
using FloodActors.Host.Configuration;

namespace FloodActors.Host.Commands;

/// <summary>Options and environment variables that several verbs share.</summary>
internal static class VerbOptions
{
    private const string PeerVariable = "FLOOD_PEER";
    private const string MessageIdVariable = "FLOOD_MESSAGE_ID";

    public static Option<string?> AddConfig(this Command command) => command.AddText(
        "--config", "FILE",
        "A HOCON configuration file; command-line options override it. Default: flood/flood.conf in the user's "
            + "configuration directory or in /etc, if it exists.");

    public static Option<string?> AddHostname(this Command command) => command.AddText(
        "--hostname", "HOST",
        "The host name or address to listen on, which others dial in exactly this form. Default: 127.0.0.1.");

    /// <summary>Adds <c>--message-id</c>. In <c>send</c> and <c>sub</c>, it defaults to the mode of the peer.</summary>
    public static Option<string?> AddMessageId(this Command command, string? description = null) => command.AddChoice(
        "--message-id", ["content", "sequence"],
        description ?? "How messages are deduplicated: content or sequence. Default: the peer's mode.");

    public static Option<string[]> AddAddresses(this Command command, string name, string description) =>
        command.AddRepeatable(name, "HOST:PORT", $"{description} Accepts a comma-separated list.");

    public static Argument<string?> AddStoreFile(this Command command) => command.AddArgument<string?>(
        "FILE", ArgumentArity.ZeroOrOne,
        "The store file, or the name, address or port of one of your local nodes. Default: your only local node.");

    /// <summary>
    /// Parses the value of <c>--message-id</c>, or else <c>FLOOD_MESSAGE_ID</c>. Returns null if neither is set.
    /// </summary>
    public static MessageIdMode? MessageIdOf(string? value)
    {
        value ??= Variable(MessageIdVariable);
        if (value is null) return null;
        return Enum.TryParse<MessageIdMode>(value, ignoreCase: true, out var mode) && !char.IsDigit(value[0])
            ? mode
            : throw HostException.Usage($"{MessageIdVariable} is '{value}': it must be content or sequence.");
    }

    /// <summary>Adds the <c>--peer</c> option of <c>send</c> and <c>sub</c>.</summary>
    public static Option<string?> AddPeer(this Command command, string description) => command.AddText(
        "--peer", "HOST:PORT",
        $"{description} Default: {PeerVariable} in the environment, or else your only local node.");

    /// <summary>
    /// Determines the peer and the node options with which <c>send</c> or <c>sub</c> joins the flood.
    /// <para>
    /// The peer comes from <c>--peer</c>, then from <c>FLOOD_PEER</c>, and otherwise is the user's only local node.
    /// Without <c>--config</c>, a local peer supplies the settings that are needed to connect to it.
    /// </para>
    /// </summary>
    /// <exception cref="HostException">No peer is available, or its address is invalid.</exception>
    public static async Task<(NodeOptions Options, string Peer)> ResolveTransientNode(
        ParseResult parsed, Option<string?> peer, Option<string?> config, Option<string?> hostname,
        Option<string?> messageId, TimeSpan? timeout = null)
    {
        var options = new NodeOptions
        {
            ConfigFile = parsed.GetValue(config),
            Hostname = parsed.GetValue(hostname),
            Port = 0,
            MessageId = MessageIdOf(parsed.GetValue(messageId)),
        };
        var given = parsed.GetValue(peer);
        // Text with a comma or a space that is no list of addresses may be a node's name.
        if ((given is null ? PeersOfEnvironment() : SplitAddresses(given)) is [_, ..] list
            && list.All(each => NodeOptions.ProblemWith(each) is null))
            given = await PeerSelector.FirstListeningAsync(list, timeout);
        var local = await LocalNodeFinder.FindAsync(given, timeout);
        var node = given is not null
            ? local.Matching(given).Count > 0 ? local.Select(given) : null
            : local.Select(null) ?? throw HostException.Usage(
                $"'{peer.Name}' is required because no local node is running. Pass the HOST:PORT of any node of the "
                    + $"flood, or set {PeerVariable} in the environment.");
        if (node is null && NodeOptions.ProblemWith(given!) is { } problem)
            throw HostException.Usage($"{peer.Name} '{given}' {problem}{local.SilentNote}");
        if (options.ConfigFile is not null) return (options, node?.Address ?? given!);
        if (node is null) return (options with { ConfigFile = DefaultConfigFile.Find() }, given!);
        return (options with { ConfigFile = node.ConfigFile, Hocon = node.Settings }, node.Address);
    }

    /// <summary>
    /// Returns the comma- or space-separated addresses in <c>FLOOD_PEER</c>, or null if there are none.
    /// </summary>
    /// <exception cref="HostException">An address is invalid.</exception>
    public static string[]? PeersOfEnvironment()
    {
        var peers = SplitAddresses(Variable(PeerVariable));
        foreach (var peer in peers) NodeOptions.CheckPeer(peer, PeerVariable);
        return peers is { Length: > 0 } ? peers : null;
    }

    /// <summary>Returns the addresses in all of the option's values, or null if the option is absent.</summary>
    public static string[]? AddressesOrNull(this ParseResult parsed, Option<string[]> option) =>
        parsed.GetValue(option) is { Length: > 0 } given
            // An empty value is kept, so that it is reported as an invalid address.
            ? [.. given.SelectMany(list => SplitAddresses(list).DefaultIfEmpty(list))] : null;

    private static string[] SplitAddresses(string? list) =>
        list?.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>Reads an environment variable. An empty value counts as unset.</summary>
    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
