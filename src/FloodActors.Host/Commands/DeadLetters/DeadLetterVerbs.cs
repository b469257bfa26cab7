using System.CommandLine;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>Declares <c>flood dead-letters</c>, <c>flood retry</c> and <c>flood delete-group</c>.</summary>
internal static class DeadLetterVerbs
{
    public static Command CreateList()
    {
        var command = new CliSubcommand(
            "dead-letters", "Lists the dead letters of a durable subscription or consumer group.",
            "flood dead-letters billing --topic orders --store data/flood.db",
            "flood dead-letters billing --topic orders --node alice --json");
        var name = command.AddArgument<string?>(
            "NAME", ArgumentArity.ZeroOrOne,
            "The name of the subscription or group. Default: list all that have dead letters.");
        var selectionOf = AddSelection(
            command, name, "Only the message with this id, with its whole payload and its exception.",
            ArgumentArity.ExactlyOne);
        var causes = command.AddFlag("--causes", "List the causes with their counts and ids, instead of the messages.");
        var newest = command.AddFlag("--newest", "List the newest first. Default: the oldest first.");
        var limit = command.AddNumber("--limit", 1, 1_000_000, "N", "List at most this many.");
        var json = command.AddFlag("--json", "Write one JSON object per line.");
        command.SetAction(parsed =>
        {
            var selection = selectionOf(parsed);
            var search = selection.Search with
            {
                IsNewestFirst = parsed.GetValue(newest), Limit = parsed.GetValue(limit) ?? int.MaxValue,
            };
            return parsed.GetValue(causes)
                ? DeadLetterCommands.ListCauses(selection with { Search = search }, parsed.GetValue(json))
                : DeadLetterCommands.List(selection with { Search = search }, parsed.GetValue(json));
        });
        return command;
    }

    public static Command CreateRetry()
    {
        var command = new CliSubcommand(
            "retry", "Retries or discards the dead letters of a durable subscription or consumer group.",
            "flood retry billing --topic orders --store data/flood.db");
        var selectionOf = AddSelection(
            command, command.AddArgument<string?>(
                "NAME", ArgumentArity.ExactlyOne, "The name of the subscription or group."),
            "Only the message with this id. May be given several times. Default: all messages.",
            ArgumentArity.OneOrMore);
        var discard = command.AddFlag("--discard", "Discard the messages instead of retrying them.");
        command.SetAction(parsed => DeadLetterCommands.Retry(selectionOf(parsed), parsed.GetValue(discard)));
        return command;
    }

    public static Command CreateDeleteGroup()
    {
        var command = new CliSubcommand(
            "delete-group", "Deletes a consumer group that has no running member, with its dead letters.",
            "flood delete-group billing --topic orders");
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the group.");
        var topic = command.AddOption<string>("--topic", "TOPIC", "The topic that the group consumes.");
        topic.Required = true;
        var node = command.AddText(
            "--node", "NODE",
            "The name or port of a local node, or the HOST:PORT of any node of the flood. Default: your only local "
                + "node.");
        command.SetAction(parsed => DeadLetterCommands.DeleteGroup(
            parsed.GetValue(node), parsed.GetRequiredValue(name), parsed.GetRequiredValue(topic)));
        return command;
    }

    /// <summary>Adds the options that select dead letters, and returns the function that reads them.</summary>
    private static Func<ParseResult, DeadLetterSelection> AddSelection(
        Command command, Argument<string?> name, string messageDescription, ArgumentArity messageArity)
    {
        var store = command.AddText(
            "--store", "FILE",
            "The store file, whose node may be running. Default: the store of your only local node.");
        var node = command.AddText(
            "--node", "NODE",
            "A running node instead of a file: the name, address or port of a local node, a dashboard URL (--http), "
                + "or for a consumer group the HOST:PORT of any node.");
        var topic = command.AddText(
            "--topic", "TOPIC",
            "The topic of the subscription or group; omit it for a subscription to all topics. Default: the only topic "
                + "in which NAME has dead letters.");
        var message = command.AddOption<string[]>("--message", "ID", messageDescription);
        message.Arity = messageArity;
        message.CustomParser = result => [.. result.Tokens.Select(token => token.Value)];
        Require(
            message, text => MessageId.FromText(text) is not null,
            "an id of 32 hexadecimal digits, as listed by flood dead-letters");
        var find = command.AddText(
            "--find", "TEXT",
            "Only messages with this text in their payload, key or error, or with this whole id or trace id.");
        Require(find, text => text.Length > 0, "at least one character");
        var cause = command.AddText("--cause", "ID", "Only messages with this cause; see flood dead-letters --causes.");
        Require(cause, DeadLetterGrouping.IsId, "16 hexadecimal digits, as listed by flood dead-letters NAME --causes");
        return parsed => new DeadLetterSelection(
            parsed.GetValue(store), parsed.GetValue(node), parsed.GetValue(name), parsed.GetValue(topic), new()
            {
                Ids = parsed.GetValue(message) is [_, ..] ids ? [.. ids.Select(ListQuery.ParseId)] : null,
                Find = parsed.GetValue(find), Cause = parsed.GetValue(cause),
            });
    }

    private static void Require(Option option, Func<string, bool> isValid, string expected) =>
        option.Validators.Add(result =>
        {
            if (result.Tokens.FirstOrDefault(token => !isValid(token.Value)) is { } invalid)
                result.AddError($"{option.Name} {invalid.Value}: it must be {expected}.");
        });
}
