using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;
using FloodActors.Host.Commands;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests;

/// <summary>Checks that docs/reference/cli.md matches the program.</summary>
public sealed class CliDocumentationTests
{
    private static readonly string Page = File.ReadAllText(Repository.PathOf("docs/reference/cli.md"));

    [Fact]
    public void Docs_have_a_section_for_each_verb_with_exactly_its_options()
    {
        foreach (var verb in CommandLine.Create().Subcommands.OfType<CliSubcommand>().Where(
            verb => verb.Name != "help"))
        {
            var section = Regex.Match(Page, $@"(?ms)^## flood {verb.Name}$(.*?)^## (?!#)").Groups[1].Value;
            var named = Regex.Matches(section, "(?<=`)--[a-z][a-z-]*").Select(match => match.Value).Distinct().Order();
            Assert.Equal(
                (verb.Name, string.Join(' ', verb.Options.Select(option => option.Name).Order())),
                (verb.Name, string.Join(' ', named)));
        }
        foreach (var option in CommandLine.Create().Options)
            foreach (var name in option.Aliases.Append(option.Name).Where(name => name.StartsWith('-')))
                Assert.Contains($"{name}", Page, StringComparison.Ordinal);
    }

    [Fact]
    public void Docs_list_exactly_the_JSON_events()
    {
        var table = Page[Page.IndexOf("| event | fields |", StringComparison.Ordinal)..];
        table = table[..table.IndexOf("\n\n", StringComparison.Ordinal)];
        Assert.Equal(
            Constants(typeof(JsonEventNames)).Order(),
            Regex.Matches(table, "(?m)^\\| `([a-z-]+)` \\|").Select(match => match.Groups[1].Value).Order());
    }

    [Fact]
    public void Docs_list_every_exit_code()
    {
        var table = Page[Page.IndexOf("## Exit codes", StringComparison.Ordinal)..];
        Assert.Equal(
            Constants(typeof(ExitCodes)).Select(code => int.Parse(code, null)).Order(),
            Regex.Matches(table, @"(?m)^\| (\d+) \|").Select(match => int.Parse(match.Groups[1].Value, null)).Order());
    }

    [Fact]
    public void Docs_list_every_slash_command()
    {
        foreach (var line in SlashCommands.Help.Append("/help"))
        {
            var command = line.Split("  ")[0];
            Assert.Contains($"| `{command}` |", Page, StringComparison.Ordinal);
            Assert.Contains(
                command.Split(' ')[0].Replace("TEXT", "", StringComparison.Ordinal),
                SlashCommands.Usage,
                StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Docs_state_the_required_number_of_file_descriptors() =>
        Assert.Contains(
            $"needs {FileDescriptorLimitCheck.Base} file descriptors, and two for each peer", Page,
            StringComparison.Ordinal);

    [Fact]
    public void Docs_list_the_effect_of_each_HTTP_limit()
    {
        var table = Page[Page.IndexOf("section `flood-http`", StringComparison.Ordinal)..];
        table = table[..table.IndexOf("\n## ", StringComparison.Ordinal)];
        var limits = ConfigurationFactory.FromResource("FloodActors.Host.host.conf", typeof(CliSubcommand).Assembly)
            .GetConfig("flood-http").Root.GetObject().Items;
        Assert.Equal(
            limits.Keys.Where(key => key != "listen").Order(),
            Regex.Matches(table, @"(?m)^\| `([a-z-]+)` \|").Select(match => match.Groups[1].Value).Order());
    }

    private static IEnumerable<string> Constants(Type type) =>
        type.GetFields(BindingFlags.Public | BindingFlags.Static).Where(field => field.IsLiteral).Select(
            field => field.GetRawConstantValue()!.ToString()!);
}
