using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using FloodActors.Compatibility;
using Xunit.Abstractions;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Follows the tutorial with real processes: pastes its code, runs its commands, and obeys or checks the comments in
/// its shell blocks. A text block is the output of the preceding command. The incident guide then repairs the
/// tutorial's dead letter.
/// </summary>
[Trait("Tier", "Integration")]
public sealed partial class TutorialTests(ITestOutputHelper log) : IAsyncLifetime
{
    public const string Page = "docs/getting-started.md";

    private readonly TutorialWorkspace _workspace = new();
    private readonly DocExampleProgram _program = new(line: 1);
    private readonly List<TutorialTerminal> _started = [];
    private readonly SortedDictionary<string, (string Command, TutorialTerminal Terminal)> _instances = [];
    private readonly List<string> _expectedLines = [];
    private bool _isFixed;
    private string _lastCommand = "";
    private string _lastOutput = "";

    [ToolFact("curl", needsLinux: true)]
    public Task Every_step_prints_what_the_tutorial_says() => FollowTutorialAsync(Repository.Root);

    [BaselineFact, Trait("Stage", "Compatibility")]
    public async Task Tutorial_of_the_baseline_works_unchanged_with_the_current_build() =>
        await FollowTutorialAsync(await Baseline.SourceAsync());

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var terminal in _started)
        {
            await terminal.DisposeAsync();
            log.WriteLine($"----\n{terminal.Output}");
        }
        _workspace.Dispose();
    }

    private async Task FollowTutorialAsync(string root)
    {
        // The last section needs other machines.
        var page = File.ReadAllText(Path.Combine(root, Page));
        page = page[..page.IndexOf("## Run on several machines", StringComparison.Ordinal)];
        var ports = new ConcurrentDictionary<string, int>();
        page = Port().Replace(page, port => $"{ports.GetOrAdd(port.Value, _ => FreePort.Next())}");

        foreach (var block in MarkdownPageReader.Parse(page))
        {
            if (block.Language == "json") _workspace.WriteSettings(block.Text);
            else if (block.Text.Contains("[Fact]")) _workspace.BuildTest(block.Text);
            else if (block.Language == "csharp") _program.Add(block);
            else if (block.Language == "text") await ExpectOutputAsync(block.Text);
            else foreach (var line in block.Text.TrimEnd().Split('\n')) await FollowAsync(line);
        }

        await FollowIncidentGuideAsync(root, ports["4053"]);
        await StopBothAsync();
        // No restart and no other instance may have repeated a line.
        Assert.NotEmpty(_expectedLines);
        foreach (var (line, count) in _expectedLines.CountBy(line => line))
            Assert.Equal((line, count), (line, _started.Sum(terminal => terminal.Count(line))));
    }

    private async Task FollowIncidentGuideAsync(string root, int node)
    {
        var commands = MarkdownPageReader.Blocks(Path.Combine(root, "docs/guides/incidents.md"))
            .SelectMany(block => block.Text.TrimEnd().Split('\n')).Select(line => line.Split('#')[0]);
        var isResumed = false;
        foreach (var command in commands)
        {
            if (command.StartsWith("flood retry", StringComparison.Ordinal))
            {
                _isFixed = true;
                await FollowAsync("# Stop both instances, and start them again");
            }
            if (!isResumed) Assert.DoesNotContain(_started, terminal => terminal.Count("Invoiced order 4") > 0);
            isResumed |= command.StartsWith("flood resume", StringComparison.Ordinal);
            await FollowAsync($"{command} --node {node}");
        }
        await FollowAsync("# One instance prints: Invoiced order 4");
    }

    private async Task FollowAsync(string line)
    {
        log.WriteLine(line);
        var expected = line.Split(": ", 2)[^1];
        switch (line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            case ["dotnet", "new" or "add", ..]:
                break; // The workspace has both projects and all packages.
            case ["dotnet", "run", .., "#", "terminal", var number]:
                await StartAsync(number, line);
                break;
            case ["dotnet", "test"]:
                Assert.True(await RunAsync("dotnet bin/Orders.Tests.dll"), _lastOutput);
                break;
            case ["curl", ..]:
                Assert.True(await RunAsync($"{line} --fail --silent --show-error"), _lastOutput);
                break;
            case ["flood", ..]:
                // Listing dead letters fails until there is one.
                await Eventually.HoldsAsync(
                    () => RunAsync($"dotnet bin/FloodActors.Host.dll{line["flood".Length..]}"), $"'{line}' succeeds");
                break;
            case ["#", "Stop", "instance", var number, ..]:
                await _instances[number].Terminal.StopAsync();
                break;
            case ["#", "Stop", "both", "instances"]:
                await StopBothAsync();
                break;
            case ["#", "Stop", "both", "instances,", "and", "start", ..] or ["#", "Start", "both", "instances"]:
                await StopBothAsync();
                foreach (var (number, instance) in _instances.ToList()) await StartAsync(number, instance.Command);
                break;
            case ["#", "Instance", var number, "prints:", ..]:
                _expectedLines.Add(expected);
                await _instances[number].Terminal.WaitForAsync(expected);
                break;
            case ["#", "One", "instance", "prints:", ..]:
                _expectedLines.Add(expected);
                await Eventually.Holds(() => _started.Exists(terminal => terminal.Count(expected) > 0), line);
                break;
            default:
                Assert.Fail($"The test cannot follow this line: {line}");
                break;
        }
    }

    private async Task StartAsync(string number, string command)
    {
        var source = _isFixed ? _program.Source.Replace("Customer == \"\"", "Customer is null") : _program.Source;
        if (!command.Contains("--no-build")) _workspace.BuildService(source);
        var terminal = _workspace.Start($"dotnet bin/Orders.dll {command.Split(" -- ")[1]}");
        _started.Add(terminal);
        _instances[number] = (command, terminal);
        await terminal.WaitForAsync("Application started. Press Ctrl+C to shut down.");
    }

    private async Task StopBothAsync()
    {
        foreach (var (_, terminal) in _instances.Values) await terminal.StopAsync();
    }

    /// <summary>Runs a command to its end, and returns whether it succeeded.</summary>
    private async Task<bool> RunAsync(string command)
    {
        await using var terminal = _workspace.Start(command);
        var succeeded = await terminal.SucceedsAsync();
        if (terminal.Output != _lastOutput) log.WriteLine(terminal.Output);
        (_lastCommand, _lastOutput) = (command, terminal.Output);
        return succeeded;
    }

    /// <summary>Repeats the last command until it has this output, because replication is asynchronous.</summary>
    private Task ExpectOutputAsync(string expected) => Eventually.HoldsAsync(
        async () =>
        {
            if (Mask(_lastOutput) == Mask(expected)) return true;
            await RunAsync(_lastCommand);
            return false;
        },
        $"'{_lastCommand}' prints:\n{expected}");

    private static string Mask(string output) => Varying().Replace(output, "");

    /// <summary>Matches white space, and the dates, times and message ids that differ between runs.</summary>
    [GeneratedRegex(@"\s|\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d|\b[0-9a-f]{32}\b")]
    private static partial Regex Varying();

    [GeneratedRegex(@"\b(405|500)\d\b")]
    private static partial Regex Port();
}
