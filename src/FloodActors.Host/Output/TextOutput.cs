using System.Globalization;
using System.Text;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Terminal;
using FloodActors.Hosting.Admin;
using Spectre.Console;

namespace FloodActors.Host.Output;

/// <summary>
/// Writes a node's output as human-readable text. On a terminal, the text is coloured and long messages are truncated.
/// <para>
/// When standard output is a pipe, it receives only complete messages and requested tables. Status lines then go to
/// standard error, and <see cref="StderrLogger"/> omits the log entries that would duplicate them.
/// </para>
/// </summary>
internal sealed class TextOutput(BufferedLineWriter sink, TerminalCapabilities terminal, Func<int> width) : INodeOutput
{
    /// <summary>On a terminal, a longer message is truncated and its size is shown.</summary>
    private const int MaxMessageColumns = 1000;

    /// <summary>The maximum number of lines of a message on a terminal.</summary>
    private const int MaxMessageLines = 40;

    /// <summary>
    /// A column width that fits any IPv4 address with its port. Users copy addresses, so they should not be truncated.
    /// </summary>
    private const int AddressWidth = 21;

    /// <summary>The table width when the output is a pipe.</summary>
    private const int PipeWidth = 1000;

    /// <summary>Messages older than this are shown with their time.</summary>
    private static readonly TimeSpan TimestampThreshold = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The minimum time between two warnings that messages were skipped because the output is too slow.
    /// </summary>
    private static readonly TimeSpan SkipReportInterval = TimeSpan.FromSeconds(5);

    private bool _repetitionExplained;
    private SkippedMessageReporter? _skips;

    public void Flush() => _skips?.Flush();

    public void Listening(string name, string address, string joinCommand)
    {
        Line("green", $"* listening on {address}{(name == address ? "" : $" as {name}")}");
        if (!terminal.IsTerminal) return;
        Line("grey", $"* others join with: {joinCommand}");
        if (AdvertisedAddressSelector.IsLoopback(address) && AdvertisedAddressSelector.AdvertisedFor("") is var host
            && !AdvertisedAddressSelector.IsLoopback(host))
            Line("grey", $"* reachable from this machine only; for remote peers, restart with --hostname {host}");
        Line("grey", "* type a line to send it; /help lists the commands");
    }

    public void StoreOpened(string path, FloodStats stats)
    {
        var store = stats.Store!;
        Line("green", store.Messages == 0 && stats.Keys == 0
            ? $"* store {path} is empty"
            : $"* store {path} has {Messages(store.Messages)}"
                + (store.Oldest is { } oldest ? $" since {HumanFormat.Time(oldest, DateTimeOffset.Now)}" : "")
                + (stats.Keys > 0 ? $" and {Plural.Count(stats.Keys, "key")}" : ""));
    }

    public void StoredMessage(FloodMessage message) => Message(message, message.Received);

    public void Accepting(string address) => Line("green", $"* JSON peers connect to {address}");

    public void Appended(OutgoingMessage message, bool isNew)
    {
        if (isNew) return;
        Line("grey", _repetitionExplained
            ? "* seen before: not sent again"
            : "* seen before: not sent again. "
                + "Equal lines are one message, unless all nodes are started with --message-id sequence");
        _repetitionExplained = true;
    }

    public void Rejected(string reason) => Line("red", $"* rejected: {reason}");

    public void Serving(string url) => Line("green", $"* dashboard at {url}");

    public void Note(string text) => Line("grey", $"* {text}");

    public void Error(string message) => Line("red", $"* {message}");

    public void OnEvent(FloodEvent happened)
    {
        switch (happened)
        {
            case MessageReceived or MessageUndecodable:
                Message(EventView.MessageOf(happened)!);
                break;
            case SubscriberLagged lagged:
                _skips ??= new SkippedMessageReporter(
                    count => Line("yellow", $"* this output is too slow: {MessagesWere(count)} not shown"),
                    () => Task.Delay(SkipReportInterval));
                _skips.Add(lagged.Skipped);
                break;
            default:
                if (Describe(happened) is { } text) Line(StyleOf(happened), $"* {text}");
                break;
        }
    }

    public void Peers(PeersJson peers) => Table(
        "peers",
        [
            new("peer", Shrinks: true),
            new("address", DropPriority: 2, Shrinks: true, PreferredMinWidth: AddressWidth),
            new("linked"),
            new("behind", DropPriority: 1, IsNumber: true),
            new("forwarded", DropPriority: 4, IsNumber: true),
            new("received", DropPriority: 3, IsNumber: true),
            new("duplicates", DropPriority: 5, IsNumber: true),
        ],
        peers.Peers.Select(p => new TableCell[]
        {
            p.Peer, p.Address, p.Connected ? "yes" : "no",
            $"{p.Behind}", $"{p.Forwarded}", $"{p.Received}", $"{p.Duplicates}",
        }));

    public void Data(FloodData data) => Table(
        "messages",
        [new("time"), new("by", Shrinks: true), new("payload", Shrinks: true)],
        data.Messages.Concat(data.Latest).Select(
            m => new TableCell[] { Time(WrittenAt(m)), AuthorOf(m), new(TextOf(m), m.Body.Length) }));

    /// <summary>Prints a summary on a terminal, and every counter in a pipe.</summary>
    public void Stats(FloodStats stats)
    {
        var counters = StatsJson.NumbersIn(StatsJson.Of(stats));
        if (terminal.IsTerminal)
        {
            var values = counters.ToDictionary();
            counters = StatsSummary.Of(name => values.GetValueOrDefault(name));
        }
        Table(
            "counters",
            [new("counter", Shrinks: true), new("value", IsNumber: true)],
            counters.Concat(stats.Rejected.Select(r => ($"rejected as {r.Key}", r.Value)))
                .Select(s => new TableCell[] { s.Item1, $"{s.Item2}" }));
    }

    public void Help()
    {
        foreach (var line in SlashCommands.Help) Line("grey", $"* {line}");
    }

    /// <summary>Returns the status line of an event, or null if the event is not shown.</summary>
    private static string? Describe(FloodEvent happened) => happened switch
    {
        PeerConnected e => $"connected with {e.Peer}",
        PeerDisconnected { HasLeft: true } e => e.Reason,
        PeerDisconnected { Cause: LinkEnd.Leaving } => null, // this node is leaving, which the user already knows
        PeerDisconnected e => $"disconnected from {e.Peer}: {e.Reason}",
        PeerRefused e => $"no link with {NodeAddressFormatter.Of(e.Peer)}: {e.Reason}",
        PeerUnreachable { MayBeStarting: true } e =>
            $"waiting for {NodeAddressFormatter.Of(e.Address)}, which does not answer yet{FormatHint(e)}",
        PeerUnreachable e => $"{NodeAddressFormatter.Of(e.Address)} is unreachable; retrying{FormatHint(e)}",
        PeerLagged e when e.Skipped > e.History =>
            $"{e.Peer} was disconnected or is too slow, and may have missed {Messages(e.Skipped - e.History)}",
        PeerForgotten { Missed: > 0 } e => $"{e.Peer} did not reconnect: {MessagesWere(e.Missed)} not sent to it",
        MessageRefused e => $"{Messages(e.Count)} from {e.Peer} rejected: {e.Reason}",
        MessageNotSent e => $"{Messages(e.Count)} not sent to {e.Peer}: {e.Reason}",
        StoreFailed e => $"store writes are failing: {e.Reason}",
        StoreRecovered { Missed: > 0 } e => $"store writes have recovered; {Messages(e.Missed)} could not be stored",
        StoreRecovered => "store writes have recovered",
        ValueOverruled or KeysNearlyFull => happened.ToString(),
        MessagesMissed e => $"this node may have missed {Messages(e.Count)}",
        _ => null,
    };

    private static string StyleOf(FloodEvent happened) => happened switch
    {
        PeerConnected => "green",
        PeerDisconnected { HasLeft: true } or PeerUnreachable { MayBeStarting: true } => "grey",
        StoreFailed => "red",
        _ => "yellow",
    };

    /// <summary>
    /// Formats the reason why a peer is unreachable. If a remote host refuses the connection, adds the usual cause: the
    /// remote node listens only on loopback.
    /// </summary>
    private static string FormatHint(PeerUnreachable unreachable)
    {
        if (unreachable.Hint is not { } hint) return "";
        return HostPort.TryParse(NodeAddressFormatter.Of(unreachable.Address), 0, out var address, out _)
            && hint.Contains("refused", StringComparison.OrdinalIgnoreCase)
            && !AdvertisedAddressSelector.IsLoopback(address.Host)
                ? $" ({hint}; that node needs --hostname {address.Host} to accept remote connections)"
                : $" ({hint})";
    }

    private static string Messages(long count) => Plural.Count(count, "message");

    private static string MessagesWere(long count) => $"{Messages(count)} {Plural.Form(count, "was", "were")}";

    /// <param name="message">The message to print.</param>
    /// <param name="time">The time to show. If null, the append time is shown for old messages.</param>
    private void Message(FloodMessage message, DateTimeOffset? time = null)
    {
        var author = TerminalSanitizer.Of(AuthorOf(message));
        var shown = terminal.IsTerminal
            ? TerminalSanitizer.Lines(
                HumanFormat.Truncate(TextOf(message), MaxMessageColumns, message.Body.Length), MaxMessageLines)
            : TerminalSanitizer.Of(TextOf(message));
        if (time is null && terminal.IsTerminal && DateTimeOffset.Now - WrittenAt(message) > TimestampThreshold)
            time = WrittenAt(message);
        if (time is { } shownTime) author = $"{Time(shownTime)} {author}";
        Write($"[blue]{Markup.Escape(author)}>[/] {Markup.Escape(shown)}", $"{author}> {shown}");
    }

    private void Line(string style, string text)
    {
        text = TerminalSanitizer.Of(text);
        if (!terminal.IsTerminal) StandardError.WriteLine(OsServiceIntegration.PriorityPrefix(style) + text);
        else Write($"[{style}]{Markup.Escape(text)}[/]", text);
    }

    private void Write(string markup, string plain)
    {
        if (!terminal.Colours)
        {
            sink.Write(Encoding.UTF8.GetBytes(plain + "\n"));
            return;
        }
        using var text = new StringWriter();
        // Let the terminal wrap lines, so that copied text has no added line feeds.
        Console(text, int.MaxValue).Markup(markup);
        sink.Write(Encoding.UTF8.GetBytes(text + "\n"));
    }

    private void Table(string what, TableColumnDefinition[] columns, IEnumerable<TableCell[]> rows)
    {
        var availableColumns = terminal.IsTerminal ? width() : PipeWidth;
        var table = new WidthLimitedTable(columns, [.. rows], availableColumns);
        if (table.IsEmpty && terminal.IsTerminal)
        {
            Line("grey", $"* no {what}");
            return;
        }
        using var text = new StringWriter();
        Console(text, availableColumns)
            .Write(table.ToTable(terminal.CanMoveCursor ? TableBorder.Rounded : TableBorder.Ascii2));
        sink.Write(Encoding.UTF8.GetBytes(text.ToString()));
        if (table.DroppedColumns.Count > 0)
            Line("grey", $"* columns omitted to fit the terminal: {string.Join(", ", table.DroppedColumns)}");
    }

    private IAnsiConsole Console(TextWriter text, int columns)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = terminal.Colours ? AnsiSupport.Yes : AnsiSupport.No,
            ColorSystem = terminal.Colours ? ColorSystemSupport.Standard : ColorSystemSupport.NoColors,
            Interactive = InteractionSupport.No,
            Out = new AnsiConsoleOutput(text),
        });
        console.Profile.Width = columns;
        return console;
    }

    private string Time(DateTimeOffset time) =>
        terminal.IsTerminal
            ? HumanFormat.Time(time, DateTimeOffset.Now) : time.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the time at which the message was published, by the publishing node's clock. If the message carries no
    /// such time, returns the time at which this node received it.
    /// </summary>
    private static DateTimeOffset WrittenAt(FloodMessage message) => message.Appended ?? message.Received;

    /// <summary>
    /// Returns the name of the publishing node. If that node received the message from an external connection, such as
    /// a JSON client, the name of the connection follows.
    /// </summary>
    private static string AuthorOf(FloodMessage message) =>
        message.OriginStream is { } stream ? $"{message.Origin}/{stream}" : message.Origin;

    private static string Subject(FloodMessage message) =>
        message.Topic is not { } topic ? ""
        : message.Key is { } key ? $"[{topic}: {key}] "
        : $"[{topic}{string.Concat(message.Headers.Select(header => $", {header.Key}={header.Value}"))}] ";

    /// <summary>Returns the display text of a message. The caller must sanitize it.</summary>
    private static string TextOf(FloodMessage message)
    {
        try
        {
            return message switch
            {
                { IsRemoval: true } => $"{Subject(message)}(removed)",
                { Kind: PayloadKind.Text or PayloadKind.Json } => Subject(message) + message.AsText(),
                _ => Subject(message)
                    + $"({message.Kind.ToString().ToLowerInvariant()}, {HumanFormat.Size(message.Body.Length)})",
            };
        }
        catch (UndecodablePayloadException e)
        {
            return $"({e.Message})";
        }
    }
}
