using System.CommandLine;
using System.Text;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Input;
using FloodActors.Host.Output;

namespace FloodActors.Host.Commands;

/// <summary>Declares <c>flood send</c>.</summary>
internal static class SendVerb
{
    public const string Name = "send";

    /// <summary>The maximum allowed value of <c>flood.json.max-depth</c>.</summary>
    private const int MaxJsonDepth = 512;

    public static Command Create()
    {
        var command = new CliSubcommand(
            Name,
            "Joins the flood, sends a message, and leaves. Exits with 0 only if the peer acknowledged the message.",
            "flood send --peer 127.0.0.1:4053 \"hello, everyone\"",
            "flood send --peer 127.0.0.1:4053 --topic prices --key EUR/USD --json 1.09",
            "flood send --peer 127.0.0.1:4053 --file lines.txt",
            "date | flood send --peer 127.0.0.1:4053 -");
        var peer = command.AddPeer("The node to send the message to.");
        var topic = command.AddText("--topic", "TOPIC", "The topic to send to. Default: no topic.");
        var key = command.AddText("--key", "KEY", "Set this key in the topic's map.");
        var header = command.AddRepeatable(
            "--header", "NAME=VALUE", "Add this header to each message; curl's form 'NAME: VALUE' works too.");
        var remove = command.AddFlag("--remove", "Remove the key. Takes no TEXT.");
        var json = command.AddFlag("--json", "TEXT, or each line of the file, is a JSON value.");
        var file = command.AddText("--file", "FILE", "Send each line of this file as a message; - is standard input.");
        var config = command.AddConfig();
        var tls = new TlsOptions(command);
        var hostname = command.AddHostname();
        var messageId = command.AddMessageId();
        var timeout = command.AddNumber(
            "--timeout", 1, 86_400, "SECONDS", "How long to wait for the peer. Default: 10.");
        var text = command.AddArgument<string?>(
            "TEXT", ArgumentArity.ZeroOrOne, "The message, as one argument; - reads it from standard input.");
        command.SetAction(async parsed =>
        {
            var headers = HeadersOf(parsed.GetValue(header) ?? []);
            var limit = TimeSpan.FromSeconds(parsed.GetValue(timeout) ?? 10);
            var (options, at) =
                await VerbOptions.ResolveTransientNode(parsed, peer, config, hostname, messageId, limit);
            var sending = new SendCommand(tls.Apply(parsed, options), at, limit);
            var subject = new OutgoingMessage
            {
                Topic = parsed.GetValue(topic),
                Key = parsed.GetValue(key),
                Headers = headers,
                Removes = parsed.GetValue(remove),
            };
            var given = parsed.GetValue(text);
            if (parsed.GetValue(file) is not { } path)
            {
                if (given is null && !subject.Removes)
                    throw HostException.Usage(
                        "send needs TEXT, the message, as an argument; - reads it from standard input.");
                if (given == SendCommandInputReader.StandardInputArgument)
                    given = await SendCommandInputReader.ReadStandardInput();
                var message = given is null ? subject : With(given);
                return await sending.Run(SendCommandInputReader.FromMessage(Checked(message)));
            }
            if (given is not null)
                throw HostException.Usage("send takes either TEXT or --file, but not both.");
            Checked(With("0"));
            // Blank lines are skipped in JSON input, because JSON Lines files often end with one.
            var rejectedLines = new RejectedInputLines(path);
            var isFirst = true;
            return await sending.Run(
                SendCommandInputReader.FromLines(
                    path, line => parsed.GetValue(json) && string.IsNullOrWhiteSpace(line) ? null : LineOf(line),
                    rejectedLines),
                rejectedLines);

            OutgoingMessage LineOf(string line)
            {
                // Reject a pretty-printed JSON document at its first line. Otherwise some of its later lines would be
                // sent as valid JSON values, and a sent message cannot be withdrawn.
                if (isFirst && parsed.GetValue(json) && line.Trim() is "[" or "{" or "[{")
                    throw new IOException(
                        "it is one JSON value on several lines. Write each element on a line of its own, as "
                        + "jq -c '.[]' does");
                isFirst = false;
                return With(line);
            }

            OutgoingMessage With(string value) =>
                parsed.GetValue(json)
                    ? subject with { Json = JsonOf(value) }
                    : subject with { Text = value };
        });
        return command;
    }

    private static Dictionary<string, string> HeadersOf(string[] arguments)
    {
        var headers = new Dictionary<string, string>();
        foreach (var argument in arguments)
        {
            if (SplitHeader(argument) is not [{ Length: > 0 } name, var value] || !headers.TryAdd(name, value))
                throw HostException.Usage(
                    $"--header '{HumanFormat.Truncate(argument, 60)}': write NAME=VALUE or 'NAME: VALUE', and each "
                        + "name only once.");
        }
        return headers;
    }

    /// <summary>
    /// Splits a header into its name and value. A name may contain a colon, as in <c>urn:tenant=acme</c>, so a colon
    /// before an equals sign is the separator only if it is the first colon and a space directly follows it.
    /// </summary>
    private static string[] SplitHeader(string argument)
    {
        var parts = argument.Split('=', 2);
        var isCurlForm = parts[0].Split(':', 2) is [_, var rest] && (parts.Length == 1 || rest.StartsWith(' '));
        return isCurlForm ? argument.Split(':', 2, StringSplitOptions.TrimEntries) : parts;
    }

    private static byte[] JsonOf(string value) => JsonInput.ProblemWith(value, MaxJsonDepth) is { } problem
        ? throw HostException.Usage(problem) : Encoding.UTF8.GetBytes(value);

    private static OutgoingMessage Checked(OutgoingMessage message) =>
        message.ValidationError is not { } defect
            ? message
            : throw HostException.Usage($"the message cannot be sent: {defect}.");
}
