using System.CommandLine;

namespace FloodActors.Host.Commands;

/// <summary>Declares <c>flood sub</c>.</summary>
internal static class SubscribeVerb
{
    public static Command Create()
    {
        var command = new CliSubcommand(
            "sub",
            "Subscribes to messages and prints them as they arrive.",
            "flood sub --peer 127.0.0.1:4053 \"prices.>\"",
            "flood sub --peer 127.0.0.1:4053 --raw --count 1 jobs");
        var peer = command.AddPeer("A node of the flood.");
        var raw = command.AddFlag("--raw", "Write only the payloads.");
        var json = command.AddFlag("--json", "Write one JSON object per message.");
        var count = command.AddNumber("--count", 1, int.MaxValue, "N", "Exit after this many messages.");
        var all = command.AddFlag("--all", "Start with the messages that the flood still retains.");
        var config = command.AddConfig();
        var tls = new TlsOptions(command);
        var hostname = command.AddHostname();
        var messageId = command.AddMessageId();
        var topics = command.AddArgument<string[]>(
            "TOPIC", ArgumentArity.ZeroOrMore,
            "Only messages of these topics; * matches one dot-separated word, > matches the rest.");
        command.SetAction(async parsed =>
        {
            if (parsed.GetValue(raw) && parsed.GetValue(json))
                throw HostException.Usage("--raw cannot be combined with --json: choose one output format.");
            var format = parsed.GetValue(raw) ? SubscribeOutputFormat.Raw
                : parsed.GetValue(json) ? SubscribeOutputFormat.Json
                : SubscribeOutputFormat.Text;
            var sub = new SubscribeCommand(
                parsed.GetValue(topics) ?? [], format, parsed.GetValue(count), parsed.GetValue(all));
            var (options, at) = await VerbOptions.ResolveTransientNode(parsed, peer, config, hostname, messageId);
            return await sub.Run(tls.Apply(parsed, options), at);
        });
        return command;
    }
}
