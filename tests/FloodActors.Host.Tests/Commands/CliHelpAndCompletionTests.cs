using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using FloodActors.Host.Commands;
using FloodActors.Simulation;

namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class CliHelpAndCompletionTests
{
    public static TheoryData<string> Verbs =>
        [.. CommandLine.Create().Subcommands.OfType<CliSubcommand>().Select(verb => verb.Name)];

    [Fact]
    public async Task Help_lists_the_verbs_and_shows_examples()
    {
        var (exitCode, asVerb, _) = await CliProcessRunner.Run("help");
        Assert.Equal(0, exitCode);
        Assert.Equal(asVerb, (await CliProcessRunner.Run("--help")).Out);
        foreach (var verb in CommandLine.Create().Subcommands.OfType<CliSubcommand>())
            Assert.Matches($@"(?m)^  {verb.Name}\b.*[a-z]", asVerb);
        Assert.Matches(@"Examples:\n  .* help run\n", asVerb);
        Assert.DoesNotContain("demo-node", asVerb, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Verbs))]
    public void Every_subcommand_and_option_has_help_text_and_every_option_value_has_a_placeholder(string name)
    {
        var verb = CommandLine.Create().Subcommands.Single(v => v.Name == name);
        Assert.Matches(@"^[A-Z].*\.$", verb.Description);
        foreach (var option in verb.Options)
        {
            Assert.Matches(@"^[A-Za-z].*\.$", option.Description);
            if (option.ValueType != typeof(bool))
                Assert.False(string.IsNullOrEmpty(option.HelpName), $"{name} {option.Name}");
        }
    }

    [Fact]
    public void Every_help_example_parses()
    {
        foreach (var example in CommandLine.Create().Subcommands.OfType<CliSubcommand>().SelectMany(
            verb => verb.Examples))
        {
            var command = Regex.Match(example, @"flood (?<rest>[^<>|)]*)").Groups["rest"].Value;
            Assert.Empty(CommandLine.Parse([.. CommandLineParser.SplitCommandLine(command)]).Errors);
        }
    }

    [Theory]
    [InlineData("-v")]
    [InlineData("-V")]
    [InlineData("--version")]
    public async Task Version_option_prints_the_version_on_one_line(string option)
    {
        var (exitCode, output, _) = await CliProcessRunner.Run(option);
        Assert.Equal(0, exitCode);
        Assert.Matches(@"^\d+\.\d+\.\d+\S*\n$", output);
    }

    [Fact]
    public void Simulate_command_declares_exactly_the_options_that_the_simulator_accepts()
    {
        var verb = CommandLine.Create().Subcommands.Single(v => v.Name == "simulate");
        var known = Regex.Matches(SimulationCommand.Usage, "--[a-z-]+").Select(match => match.Value).Distinct().Order();
        Assert.Equal(known, verb.Options.Select(option => option.Name).Order());
    }

    [Theory]
    [InlineData("send --peer host:1 two words", "'words' is one too many: put quotes around the message")]
    [InlineData("simulate --node 5", "'--node' is not an option of flood simulate. Did you mean --nodes?")]
    [InlineData("--prot 4053", "'--prot' is not an option of flood run. Did you mean --port?")]
    [InlineData("send --pear host:1 hello", "'--pear' is not an option of flood send. Did you mean --peer?")]
    [InlineData("sned hello", "'sned' is not a verb of flood. Did you mean send?")]
    [InlineData("publish hello", "'publish' is not a verb of flood. Did you mean send?")]
    [InlineData("help nothing", "'nothing' is not a verb of flood.")]
    [InlineData("send --topic t --key k --remov", "'--remov' is not an option of flood send. Did you mean --remove?")]
    [InlineData("sub -n 1", "'-n' is not an option of flood sub. Did you mean --count?")]
    [InlineData("send -t prices hi", "'-t' is not an option of flood send. Did you mean --topic?")]
    [InlineData("stats alice", "to query that node, use --node alice.")]
    [InlineData("get prices", "get needs TOPIC and KEY, as in: ")]
    [InlineData("--config", "--config needs a value: --config FILE.")]
    [InlineData("--http 8080", "the host is missing; on this machine it is 127.0.0.1:8080")]
    [InlineData("send --peer 4053 hi", "the host is missing; on this machine it is 127.0.0.1:4053")]
    [InlineData("--hostname 127.0.0.1:4053", "The port is given with --port.")]
    [InlineData("--config /", "it is a folder")]
    [InlineData("demo --topology heap", "'ring', 'line', 'star', 'complete', 'random'.")]
    [InlineData("run --message-id name", "'content', 'sequence'.")]
    [InlineData("run --message-id sequence --listen-json 127.0.0.1:0",
        "--message-id sequence cannot be combined with --listen-json")]
    [InlineData("run --http-no-search", "--http-no-search needs --http")]
    [InlineData("completion tcsh", "'bash', 'zsh', 'fish', 'powershell'.")]
    public async Task Invalid_usage_error_suggests_the_correction(string arguments, string expected)
    {
        var (exitCode, output, error) = await CliProcessRunner.Run(arguments.Split(' '));
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(expected, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-5"), InlineData("- item"), InlineData("--- done ---"), InlineData("-urgent")]
    [InlineData("-- --remove")]
    public void Message_text_may_begin_with_a_dash(string text) => Assert.Null(
        UsageErrorFormatter.Describe(
            CommandLine.Parse(["send", "--peer", "h:1", .. text.StartsWith("-- ", StringComparison.Ordinal)
            ? text.Split(' ') : [text]])));

    [Theory]
    [InlineData(
        "flood ",
        "backup cancel cancel-job check completion dead-letters delete-group demo get groups help job jobs keys log "
            + "man maps messages nodes pause peers recurring resume retry retry-job retrying run runs scheduled send "
            + "simulate stats sub topics trigger")]
    [InlineData("flood s", "scheduled send simulate stats sub")]
    [InlineData("flood --pe", "--peer")]
    [InlineData("flood run --pe", "--peer")]
    [InlineData("/usr/bin/flood send --ti", "--timeout")]
    [InlineData("flood demo --topology ", "complete line random ring star")]
    [InlineData("flood demo --topology r", "random ring")]
    [InlineData("flood --message-id s", "sequence")]
    [InlineData("flood --message-id=s", "--message-id=sequence")]
    [InlineData("flood demo --topology=", "--topology=complete --topology=line --topology=random --topology=ring "
        + "--topology=star")]
    [InlineData("flood --config=no", "")]
    [InlineData("flood completion ", "bash fish powershell zsh")]
    [InlineData("flood nothing ", "")]
    [InlineData("flood", "")]
    public void Completion_suggests_verbs_options_and_values(string line, string expected) =>
        Assert.Equal(expected, string.Join(' ', CompletionVerb.Suggest(line).Order(StringComparer.Ordinal)));

    [Theory]
    [InlineData("bash", "complete -o filenames -o bashdefault -F _flood flood")]
    [InlineData("zsh", "#compdef flood")]
    [InlineData("fish", "complete -c flood")]
    public async Task Completion_command_prints_a_script_for_each_supported_shell(string shell, string expected)
    {
        var (exitCode, output, _) = await CliProcessRunner.Run("completion", shell);
        Assert.Equal(0, exitCode);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bash_completion_script_completes_an_option_value()
    {
        using var directory = new TempFolder();
        var flood = directory.PathOf("flood");
        await File.WriteAllTextAsync(
            flood,
            $"#!/bin/sh\nexec dotnet {Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll")} \"$@\"\n");
        const string Ask = """
            chmod +x "$1"
            source <("$1" completion bash)
            COMP_LINE="$1 demo --topology st" COMP_WORDS=("$1" demo --topology st) COMP_CWORD=3
            COMP_POINT=${#COMP_LINE}
            _flood
            echo "${COMPREPLY[*]}"
            """;
        var run = await System.Diagnostics.Process.RunAndCaptureTextAsync("bash", ["-c", Ask, "bash", flood]);
        Assert.Equal("star\n", run.StandardOutput);
    }

    [Theory]
    [InlineData("/home/me/.dotnet/tools/flood",
        "/home/me/.dotnet/tools/.store/floodactors.host/1.0.0/floodactors.host/1.0.0/tools/net11.0/any/", "flood")]
    [InlineData("/usr/bin/dotnet", "/home/me/.nuget/packages/floodactors.host/1.0.0/tools/net11.0/any/",
        "dnx FloodActors.Host")]
    [InlineData("/usr/bin/dotnet", "/opt/flood/", "dotnet /opt/flood/FloodActors.Host.dll")]
    [InlineData("/opt/my flood/FloodActors.Host", "/opt/my flood/", "\"/opt/my flood/FloodActors.Host\"")]
    public void Suggested_program_name_matches_how_the_program_was_started(
        string process, string files, string expected) =>
        Assert.Equal(expected, LaunchCommandDetector.Of(process, files, "/home/me"));

    [Fact]
    public void Suggested_program_name_is_dotnet_flood_for_a_local_tool()
    {
        using var folder = new TempFolder();
        var below = Directory.CreateDirectory(folder.PathOf("a/b")).FullName;
        File.WriteAllText(
            Path.Combine(Directory.CreateDirectory(folder.PathOf(".config")).FullName, "dotnet-tools.json"),
            """{ "version": 1, "isRoot": true, "tools": { "floodactors.host": { "version": "1.0.0" } } }""");
        Assert.Equal(
            "dotnet flood",
            LaunchCommandDetector.Of(
                "/usr/bin/dotnet", "/root/.nuget/packages/floodactors.host/1.0.0/tools/", below));
    }

    [Fact]
    public void Suggested_program_name_is_dotnet_run_in_a_checkout()
    {
        using var checkout = new TempFolder();
        var project = Path.Combine(checkout.Path, "src", "FloodActors.Host");
        var files = Directory.CreateDirectory(Path.Combine(project, "bin", "Release", "net11.0")).FullName + "/";
        File.WriteAllText(Path.Combine(project, "FloodActors.Host.csproj"), "");
        Assert.Equal(
            "dotnet run --project src/FloodActors.Host -c Release --",
            LaunchCommandDetector.Of(files + "FloodActors.Host", files, checkout.Path));
    }
}
