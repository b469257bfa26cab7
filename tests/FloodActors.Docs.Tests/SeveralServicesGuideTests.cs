using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using FloodActors.Compatibility;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Abstractions;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Runs the example of docs/guides/several-services.md with the page's own commands. Each program is compiled into an
/// assembly of its own, so the services share no event class.
/// </summary>
[Trait("Tier", "Integration")]
public sealed partial class SeveralServicesGuideTests(ITestOutputHelper log) : IAsyncLifetime
{
    public const string Page = "docs/guides/several-services.md";

    private const string Shipped = "Shipped order ";

    private readonly Dictionary<string, (TutorialWorkspace Workspace, string Arguments)> _services = [];
    private readonly List<TutorialTerminal> _started = [];

    [ToolFact("curl", needsLinux: true)]
    public Task Three_services_with_their_own_classes_ship_only_paid_orders_also_after_one_is_killed() =>
        FollowAsync(File.ReadAllText(Repository.PathOf(Page)));

    [BaselineFact, Trait("Stage", "Compatibility")]
    public async Task Services_of_the_baseline_run_unchanged_with_the_current_build() =>
        await FollowAsync(File.ReadAllText(Path.Combine(await Baseline.SourceAsync(), Page)));

    private async Task FollowAsync(string page)
    {
        var ports = new ConcurrentDictionary<string, int>();
        var blocks = MarkdownPageReader.Parse(
            Port().Replace(page, port => $"{ports.GetOrAdd(port.Value, _ => FreePort.Next())}"));
        var commands = blocks.Single(block => block.Language == "sh").Text.TrimEnd().Split('\n');
        Build(blocks, commands[..^1]);
        var (ordering, payments, shipping) = (Start("Ordering"), Start("Payments"), Start("Shipping"));
        await ordering.WaitForAsync("Application started. Press Ctrl+C to shut down.");
        var curl = commands[^1].Split('#')[0];

        await PostAsync(curl);
        await shipping.WaitForAsync(commands[^1].Split("Shipping prints: ")[1]);
        await PostOrderAsync(2, cents: 99_900);
        await PostOrderAsync(3, cents: 100);
        await shipping.WaitForAsync($"{Shipped}3");

        await payments.KillAsync();
        await PostOrderAsync(4, cents: 99_900);
        await PostOrderAsync(5, cents: 100);
        Start("Payments");

        await shipping.WaitForAsync($"{Shipped}5");
        await WhenGroupsAreIdleAsync(ports["4053"]);
        await shipping.StopAsync();
        // The killed service may repeat the orders that it had just handled.
        var shipped = shipping.Output.Split('\n').Where(line => line.StartsWith(Shipped, StringComparison.Ordinal));
        Assert.Equal([$"{Shipped}1", $"{Shipped}3", $"{Shipped}5"], shipped.Distinct().Order());
        Assert.All(_started, service => Assert.DoesNotMatch("on a guess|different types|both use", service.Output));

        Task PostOrderAsync(int id, int cents) =>
            PostAsync(Body().Replace(curl, $$"""'{"id":{{id}},"customer":"Bob","cents":{{cents}}}'"""));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var terminal in _started)
        {
            await terminal.DisposeAsync();
            log.WriteLine($"----\n{terminal.Output}");
        }
        foreach (var (workspace, _) in _services.Values) workspace.Dispose();
    }

    /// <summary>Builds the project of each <c>dotnet run</c> command. The programs are in the same order.</summary>
    private void Build(IReadOnlyList<CodeBlock> blocks, string[] commands)
    {
        foreach (var (command, program) in commands.Zip(blocks.Where(block => block.Language == "csharp")))
        {
            var (name, workspace) = (command.Split(' ')[3], new TutorialWorkspace());
            _services.Add(name, (workspace, command.Split(" -- ")[1]));
            workspace.WriteSettings(blocks.Single(block => block.Language == "json").Text);
            workspace.BuildService(program.Text, name);
        }
    }

    private TutorialTerminal Start(string name)
    {
        var (workspace, arguments) = _services[name];
        _started.Add(workspace.Start($"dotnet bin/{name}.dll {arguments}"));
        return _started[^1];
    }

    private async Task PostAsync(string curl)
    {
        await using var terminal = _services["Ordering"].Workspace.Start($"{curl} --fail --silent --show-error");
        Assert.True(await terminal.SucceedsAsync(), terminal.Output);
    }

    /// <summary>Joins the flood, and waits until both groups have finished every event without a dead letter.</summary>
    private static async Task WhenGroupsAreIdleAsync(int seed)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration["Flood:Peers"] = $"127.0.0.1:{seed}";
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = await builder.BuildAndStartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        await Eventually.HoldsAsync(
            async () => await flood.GetGroupsAsync() is [{ Lag: 0, DeadLetters: 0 }, { Lag: 0, DeadLetters: 0 }],
            "both groups are idle, and have no dead letters");
        await host.StopAsync();
    }

    [GeneratedRegex(@"\b(405|500)\d\b")]
    private static partial Regex Port();

    [GeneratedRegex("'.*'")]
    private static partial Regex Body();
}
