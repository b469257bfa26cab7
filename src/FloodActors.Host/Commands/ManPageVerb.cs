using System.CommandLine;
using System.CommandLine.Help;
using System.Globalization;
using System.Text;

namespace FloodActors.Host.Commands;

/// <summary><c>flood man</c> generates the manual page from the help texts.</summary>
internal static class ManPageVerb
{
    public static Command Create()
    {
        var command = new CliSubcommand(
            "man",
            "Prints the manual page of flood.",
            "flood man | man -l -",
            "flood man | sudo tee /usr/local/share/man/man1/flood.1 > /dev/null");
        command.SetAction(_ => Console.Out.Write(PageOf(CommandLine.Create())));
        return command;
    }

    /// <summary>Renders the manual page as roff.</summary>
    public static string PageOf(RootCommand root)
    {
        var page = new StringBuilder(".TH FLOOD 1\n.SH NAME\n");
        Line(page, $"flood - {Lowered(root.Description!)}");
        page.Append(".SH SYNOPSIS\n.B flood\n[\\fIVERB\\fR] [\\fIoptions\\fR]\n.SH VERBS\n");
        foreach (var verb in root.Subcommands.OfType<CliSubcommand>()) Add(page, verb);
        page.Append(".SH FILES\n");
        Entry(page, "$XDG_CONFIG_HOME/flood/flood.conf, /etc/flood/flood.conf",
            "The configuration used when --config is not given. The first file that exists is read.");
        Entry(page, "$XDG_DATA_HOME/flood", "The input history, and the admin sockets of running nodes.");
        return page.ToString();
    }

    private static void Add(StringBuilder page, CliSubcommand verb)
    {
        page.Append(".SS ").Append(Escaped($"flood {verb.Name}")).AppendJoin("", verb.Arguments.Select(
            argument => argument.Arity.MinimumNumberOfValues == 0
                ? $" [\\fI{Escaped(argument.Name)}\\fR]" : $" \\fI{Escaped(argument.Name)}\\fR")).Append('\n');
        Line(page, verb.Description!);
        foreach (var argument in verb.Arguments) Entry(page, argument.Name, argument.Description ?? "");
        foreach (var option in verb.Options.Where(option => option is not HelpOption))
            Entry(page, $"{option.Name} {option.HelpName}".TrimEnd(), option.Description ?? "");
        if (verb.Examples.Count == 0) return;
        page.Append(".PP\n.nf\n");
        foreach (var example in verb.Examples) Line(page, $"  {example}");
        page.Append(".fi\n");
    }

    private static void Entry(StringBuilder page, string name, string text)
    {
        page.Append(CultureInfo.InvariantCulture, $".TP\n\\fB{Escaped(name)}\\fR\n");
        Line(page, text);
    }

    private static void Line(StringBuilder page, string text) =>
        // Roff treats a line that starts with a dot or an apostrophe as a request.
        page.Append(text is ['.' or '\'', ..] ? "\\&" : "").Append(Escaped(text)).Append('\n');

    private static string Escaped(string text) =>
        text.Replace("\\", "\\e", StringComparison.Ordinal).Replace("-", "\\-", StringComparison.Ordinal);

    private static string Lowered(string text) => $"{char.ToLowerInvariant(text[0])}{text[1..].TrimEnd('.')}";
}
