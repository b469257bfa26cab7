using System.CommandLine;

namespace FloodActors.Host.Commands;

/// <summary>
/// Declares the verbs that query a running node: <c>peers</c>, <c>nodes</c>, <c>topics</c>, <c>groups</c>,
/// <c>stats</c>, <c>keys</c> and <c>get</c>.
/// </summary>
internal static class QueryVerbs
{
    /// <summary>
    /// Extra <c>--node</c> help text for the verbs that read or write keys. They accept any node's address, because
    /// every node has all keys.
    /// </summary>
    public const string OrAddress = ", or the HOST:PORT of any node";

    public static Command CreatePeers() => WithListing(QueryCommands.Peers, new CliSubcommand(
        "peers", "Lists the peers of a running node.", "flood peers", "flood peers --node http://127.0.0.1:8080"));

    public static Command CreateNodes() => WithListing(NodesCommand.Run, new CliSubcommand(
        "nodes", "Lists all nodes of the flood, including those that are not direct peers.", "flood nodes",
        "flood nodes --node http://127.0.0.1:8080"));

    public static Command CreateGroups() => WithListing(GroupsCommand.Run, new CliSubcommand(
        "groups", "Lists the consumer groups and singleton tasks, with members, quorum, lag and dead letters.",
        "flood groups", "flood groups --node alice --json"));

    public static Command CreateTopics()
    {
        var command = new CliSubcommand(
            "topics", "Lists the topics of a running node, with their messages and subscribers.", "flood topics",
            "flood topics orders --node alice");
        var node = AddNode(command);
        var json = command.AddFlag("--json", "Write one JSON object.");
        var text = command.AddArgument<string?>(
            "TEXT", ArgumentArity.ZeroOrOne, "Only the topics whose name contains this text, ignoring case.");
        command.SetAction(
            parsed => TopicsCommand.Run(parsed.GetValue(node), parsed.GetValue(text), parsed.GetValue(json)));
        return command;
    }

    public static Command CreateStats()
    {
        var command = new CliSubcommand(
            "stats", "Prints the statistics of a running node.", "flood stats --watch",
            "flood stats --node alice --json");
        var node = AddNode(command);
        var watch = command.AddFlag("--watch", "Write a line each second, until Ctrl-C.");
        var json = command.AddFlag("--json", "Write every counter, as a JSON object.");
        command.SetAction(
            parsed => StatsCommand.Run(parsed.GetValue(node), parsed.GetValue(watch), parsed.GetValue(json)));
        return command;
    }

    public static Command CreateKeys()
    {
        var command = new CliSubcommand(
            "keys", "Lists the topic and name of each key on a running node.", "flood keys", "flood keys prices");
        var node = AddNode(command, OrAddress);
        var json = command.AddFlag(
            "--json", "Write each key with its value, time and publisher, as a JSON object on a line.");
        var topics = command.AddArgument<string[]>(
            "TOPIC", ArgumentArity.ZeroOrMore,
            "Only the keys of these topics; * matches one dot-separated word, > matches the rest.");
        command.SetAction(parsed => QueryCommands.Keys(
            parsed.GetValue(node), parsed.GetValue(topics) ?? [], parsed.GetValue(json)));
        return command;
    }

    public static Command CreateGet()
    {
        var command = new CliSubcommand("get", "Prints the value of a key in a map.", "flood get prices EUR/USD");
        var node = AddNode(command, OrAddress);
        var json = command.AddFlag("--json", "Write the value with its time and publisher, as a JSON object.");
        var topic = command.AddArgument<string>("TOPIC", ArgumentArity.ExactlyOne, "The topic of the key.");
        var key = command.AddArgument<string>("KEY", ArgumentArity.ExactlyOne, "The key.");
        command.SetAction(parsed => QueryCommands.Get(
            parsed.GetValue(node),
            parsed.GetRequiredValue(topic),
            parsed.GetRequiredValue(key),
            parsed.GetValue(json)));
        return command;
    }

    private static Command WithListing(Func<string?, bool, Task<int>> list, Command command)
    {
        var node = AddNode(command);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(parsed => list(parsed.GetValue(node), parsed.GetValue(json)));
        return command;
    }

    public static Option<string?> AddNode(Command command, string orElse = "") => command.AddText(
        "--node", "NODE",
        $"The node to query: the name, address or port of a local node, or a dashboard URL (--http){orElse}. "
            + "Default: your only local node.");
}
