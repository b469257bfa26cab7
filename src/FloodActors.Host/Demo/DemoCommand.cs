using System.Text.Json.Nodes;
using FloodActors.Host.Output;
using FloodActors.Host.Terminal;
using Spectre.Console;

namespace FloodActors.Host.Demo;

/// <summary>Implements <c>flood demo</c>, which demonstrates the delivery guarantees with real processes.</summary>
internal static class DemoCommand
{
    private const int PipeWidth = 120;

    public static async Task<int> Run(DemoOptions options, bool json)
    {
        if (json)
        {
            var counted = await Count(options, _ => { });
            WriteJson(counted);
            return counted.Passed ? ExitCodes.Done : ExitCodes.Failed;
        }
        var terminal = TerminalCapabilities.Detect();
        AnsiConsole.Profile.Width = terminal.IsTerminal ? TerminalCapabilities.Width() : PipeWidth;
        var result = terminal.CanMoveCursor
            ? await AnsiConsole.Status().StartAsync("...", status => Count(options, step => status.Status(step)))
            : await Count(options, Console.Out.WriteLine);
        Show(result, terminal);
        return result.Passed ? ExitCodes.Done : ExitCodes.Failed;
    }

    private static async Task<DemoResult> Count(DemoOptions options, Action<string> reportStep)
    {
        using var run = new DemoOrchestrator(options, reportStep);
        try
        {
            return await run.Run();
        }
        catch (Exception e) when (e is (IOException and not StandardOutputException) or OperationCanceledException)
        {
            throw HostException.Failed($"the demo was aborted: {e.Message}");
        }
    }

    private static void WriteJson(DemoResult result) => Console.Out.WriteLine(TerminalSafeJson.TextOf(new JsonObject
    {
        ["nodes"] = result.Options.Nodes,
        ["links"] = result.Links,
        ["topology"] = result.Options.Topology,
        ["messages"] = result.Options.Messages,
        ["size"] = result.Options.Size,
        ["delivered"] = result.Delivered,
        ["duplicates"] = result.Duplicates,
        ["transmissions"] = result.Transmissions,
        ["lost"] = result.Lost,
        ["repeated"] = result.Repeated,
        ["seconds"] = Math.Round(result.Seconds, 3),
    }));

    private static void Show(DemoResult result, TerminalCapabilities terminal)
    {
        var console = AnsiConsole.Console;
        var table = new Table { Border = terminal.CanMoveCursor ? TableBorder.Rounded : TableBorder.Ascii2 };
        table.AddColumn("process");
        foreach (var column in new[] { "links", "appended", "delivered", "duplicates", "sent", "lost", "repeated" })
            table.AddColumn(new TableColumn(column).RightAligned());
        foreach (var node in result.Nodes)
        {
            table.AddRow(
                Markup.Escape(node.Name), $"{node.Links}", $"{node.Appended:n0}", $"{node.Delivered:n0}",
                $"{node.Duplicates:n0}", $"{node.Transmissions:n0}", Bad(node.Lost), Bad(node.Repeated));
        }
        console.Write(table);
        var options = result.Options;
        var flood = Markup.Escape(LaunchCommandDetector.Command);
        var rate = result.Delivered / Math.Max(result.Seconds, 0.001);
        console.MarkupLine(result.Passed
            ? $"[green]Each of {options.Nodes} processes has "
                + Plural.Form(options.Messages, "the message", $"each of {options.Messages:n0} messages")
                + " exactly once.[/]"
            : $"[red]{result.Lost:n0} {Plural.Form(result.Lost, "message", "messages")} lost, "
                + $"{result.Repeated:n0} repeated.[/]");
        console.MarkupLine(
            $"{result.Delivered:n0} deliveries in {result.Seconds:n2} s, {rate:n0} a second in cold processes. "
            + $"{result.Transmissions:n0} transmissions; at most {result.MaxTransmissions:n0} are allowed.");
        if (result.Passed)
            console.MarkupLine(
                $"Type messages yourself: {flood} --port 4053, and in another terminal {flood} --peer 127.0.0.1:4053");
        if (options.Topology == "random")
            console.MarkupLine($"The topology was generated with --seed {options.Seed}.");
    }

    private static string Bad(long count) => count == 0 ? "0" : $"[red]{count:n0}[/]";
}
