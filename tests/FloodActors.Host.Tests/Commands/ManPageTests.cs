using System.CommandLine;
using FloodActors.Host.Commands;

namespace FloodActors.Host.Tests;

public sealed class ManPageTests
{
    private static readonly string[] s_macros = [".TH", ".SH", ".SS", ".TP", ".PP", ".B", ".nf", ".fi"];

    [Fact]
    public void Manual_page_lists_every_verb_and_option_and_escapes_roff_control_characters()
    {
        var root = CommandLine.Create();
        var lines = ManPageVerb.PageOf(root).Split('\n');
        Assert.All(lines.Where(line => line.StartsWith('.')), line => Assert.Contains(line.Split(' ')[0], s_macros));
        Assert.DoesNotContain(lines, line => line.StartsWith('\''));
        foreach (var verb in root.Subcommands.OfType<CliSubcommand>())
        {
            var heading = $".SS flood {verb.Name.Replace("-", "\\-")} ";
            var from = Array.FindIndex(lines, line => $"{line} ".StartsWith(heading));
            Assert.True(from > 0, verb.Name);
            foreach (var option in verb.Options.Where(option => option.Name != "--help"))
            {
                var name = $"\\fB{option.Name.Replace("-", "\\-")}";
                Assert.Contains(lines[from..], line => line.StartsWith(name));
            }
        }
    }
}
