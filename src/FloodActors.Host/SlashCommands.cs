using System.Text;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Input;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host;

/// <summary>Runs the slash commands of an interactive node.</summary>
/// <param name="flood">The node's flood.</param>
/// <param name="appender">Appends typed messages.</param>
/// <param name="output">Receives the results.</param>
/// <param name="showTopic">Shows the current topic in the prompt; an empty string means no topic.</param>
/// <param name="quit">Makes the node leave the flood.</param>
internal sealed class SlashCommands(
    Flood flood, InputLinePublisher appender, INodeOutput output, Action<string> showTopic, Action quit)
{
    public const string Usage =
        "commands: /peers, /data, /stats, /topic TOPIC, /json VALUE, /connect HOST:PORT, /disconnect ID, /help, /quit; "
        + "a line that begins with // is sent with one /";

    /// <summary>The output of <c>/help</c>, one line per command.</summary>
    public static IReadOnlyList<string> Help { get; } =
    [
        "/peers               list the peers",
        "/data                list the newest messages",
        "/stats               show this node's statistics",
        "/topic TOPIC         send the following lines to a topic; /topic alone resets it",
        "/json VALUE          send a JSON value",
        "/connect HOST:PORT   connect to a node, and reconnect if the link fails",
        "/disconnect ID       disconnect from a peer that /peers lists",
        "/quit                leave the flood (Ctrl-D at a terminal)",
        "//TEXT               send a text that begins with /",
    ];

    /// <summary>The candidates for Tab completion.</summary>
    public static IReadOnlyList<string> Completions { get; } =
        ["/peers", "/data", "/stats", "/topic ", "/json ", "/connect ", "/disconnect ", "/help", "/quit"];

    public async Task Run(string line)
    {
        var space = line.IndexOf(' ');
        var (verb, argument) = space < 0 ? (line.TrimEnd(), "") : (line[..space], line[(space + 1)..].Trim());
        switch (verb)
        {
            case "/peers" when argument.Length == 0:
                output.Peers(PeersJson.Of(await flood.PeersAsync()));
                break;
            case "/data" when argument.Length == 0:
                output.Data(await flood.DataAsync());
                break;
            case "/stats" when argument.Length == 0:
                output.Stats(await flood.StatsAsync());
                break;
            case "/quit" when argument.Length == 0:
                quit();
                break;
            case "/help":
                output.Help();
                break;
            case "/topic":
                SetTopic(argument);
                break;
            case "/json":
                SendJson(argument);
                break;
            case "/connect":
                Connect(argument);
                break;
            case "/disconnect" when argument.Length == 0:
                output.Error("/disconnect needs the id of a peer, as /peers shows it.");
                break;
            case "/disconnect":
                if (!await flood.DisconnectAsync(argument))
                    output.Error($"/disconnect: there is no peer '{argument}'.");
                break;
            case "/peers" or "/data" or "/stats" or "/quit":
                output.Error($"{verb} takes no argument.");
                break;
            default:
                output.Error($"'{verb}' is not a command; {Usage}.");
                break;
        }
    }

    private void SetTopic(string topic)
    {
        try
        {
            if (OutgoingMessage.ReservedTopicError(topic) is { } error) throw new ArgumentException($"{error}.");
            // Throws if the topic name is invalid.
            if (topic.Length > 0) flood.Topic(topic, FloodCodec.Text);
            appender.Topic = topic.Length > 0 ? topic : null;
            showTopic(topic);
            output.Note(topic.Length > 0
                ? $"sending to topic {topic}; /topic alone resets it"
                : "sending without a topic");
        }
        catch (ArgumentException e)
        {
            output.Error($"/topic: {ExceptionFormatter.Of(e)}");
        }
    }

    private void SendJson(string json)
    {
        if (JsonInput.ProblemWith(json, flood.Settings.JsonMaxDepth) is { } problem) output.Error($"/json: {problem}");
        else appender.Append(new OutgoingMessage { Json = Encoding.UTF8.GetBytes(json), Topic = appender.Topic });
    }

    private void Connect(string address)
    {
        if (NodeOptions.ProblemWith(address) is { } problem)
        {
            output.Error($"/connect: '{address}' {problem}");
            return;
        }
        // Do not await the connection, because the peer may never answer. Most outcomes are printed as flood events;
        // ReportIfRefused prints the rest.
        _ = ReportIfRefused(flood.ConnectAsync(address));
    }

    private async Task ReportIfRefused(Task<ConnectResult> connecting)
    {
        if (await connecting is ConnectRefused { Cause: LinkEnd.Failure or LinkEnd.Leaving } refused)
            output.Error($"/connect: {refused.Reason}");
    }
}
