using System.Text.RegularExpressions;
using Xunit.Sdk;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Compiles and runs the documentation's C# straight from the pages; see <see cref="DocExampleProgram"/>.
/// </summary>
public sealed partial class ExampleTests
{
    /// <summary>
    /// The documentation pages whose code this class compiles and runs. The C# blocks of every other page must appear
    /// in a test or a sample.
    /// </summary>
    private static readonly string[] s_pages =
    [
        "README.md",
        "docs/guides/consumer-groups.md",
        "docs/guides/dead-letters.md",
        "docs/guides/discovery.md",
        "docs/guides/durable-subscriptions.md",
        "docs/guides/fusioncache.md",
        "docs/guides/hosting.md",
        "docs/guides/javascript-peers.md",
        "docs/guides/migrating-from-distributed-pubsub.md",
        "docs/guides/persistence.md",
        "docs/guides/presence-and-queries.md",
        "docs/guides/publish-subscribe.md",
        "docs/guides/pubsub-mediator.md",
        "docs/guides/replicated-maps.md",
        "docs/guides/security.md",
        "docs/guides/signalr.md",
        "docs/guides/singletons.md",
        "docs/guides/validators.md",
        "src/FloodActors/README.md",
        "src/FloodActors.AspNetCore/README.md",
        "src/FloodActors.Cluster/README.md",
        "src/FloodActors.Discovery/README.md",
        "src/FloodActors.Hosting/README.md",
        "src/FloodActors.Simulation/README.md",
        "src/FloodActors.Streams/README.md",
        "src/FloodActors.Together/README.md",
    ];

    /// <summary>The READMEs whose code is one function, each with a program that calls the function.</summary>
    private static readonly Dictionary<string, string> s_callers = new()
    {
        ["src/FloodActors.FusionCache/README.md"] = """
            var builder = WebApplication.CreateBuilder(args);
            AddCache(builder.Services, builder.Configuration);
            await using var app = builder.Build();
            await app.StartAsync();
            var cache = app.Services.GetRequiredService<ZiggyCreatures.Caching.Fusion.IFusionCache>();
            Console.WriteLine(cache.HasBackplane); // prints: True
            """,
        ["src/FloodActors.PubSub/README.md"] = """
            using var system = ActorSystem.Create("shop", @"
                akka.actor.provider = cluster
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }");
            var cluster = Akka.Cluster.Cluster.Get(system);
            await cluster.JoinAsync(cluster.SelfAddress);
            Announce(system, system.ActorOf<Printer>()); // prints: EUR 1.09

            class Printer : ReceiveActor
            {
                public Printer() => ReceiveAny(Console.WriteLine);
            }
            """,
        ["src/FloodActors.SignalR/README.md"] = """
            var builder = WebApplication.CreateBuilder(args);
            AddChat(builder);
            await using var app = builder.Build();
            await app.StartAsync();
            var hubs = app.Services.GetRequiredService<Microsoft.AspNetCore.SignalR.HubLifetimeManager<ChatHub>>();
            await hubs.SendAllAsync("message", ["hello"]);
            Console.WriteLine(hubs.GetType().Assembly.GetName().Name); // prints: FloodActors.SignalR

            class ChatHub : Microsoft.AspNetCore.SignalR.Hub;
            """,
    };

    public static TheoryData<string> Pages => [.. s_pages];

    public static TheoryData<string> FunctionPages => [.. s_callers.Keys];

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Examples_compile_and_print_what_the_page_says(string page)
    {
        var examples = DocExampleProgram.Assemble(MarkdownPageReader.Blocks(page));
        Assert.NotEmpty(examples);
        await Task.WhenAll(examples.Select(example => Task.Run(() => DocExampleRunner.RunAsync(example))));
    }

    [Theory]
    [MemberData(nameof(FunctionPages))]
    public Task Function_in_a_README_works_when_a_program_calls_it(string page)
    {
        var function = MarkdownPageReader.Blocks(page).Single(block => block.Language == "csharp").Text;
        var program = MarkdownPageReader.Parse($"```csharp\n{function}\n{s_callers[page]}\n```");
        return Task.Run(() => DocExampleRunner.RunAsync(DocExampleProgram.Assemble(program).Single()));
    }

    [Fact]
    public void Each_instance_of_the_README_example_has_a_fixed_port_by_which_peers_recognise_it()
    {
        var commands = File.ReadLines(Path.Combine(MarkdownPageReader.Root, "README.md"))
            .Where(line => line.Contains("--Flood:Seeds", StringComparison.Ordinal)).ToList();

        Assert.Equal(2, commands.Count);
        Assert.All(commands, command => Assert.Matches("--Flood:Port [1-9]", command));
    }

    [Fact]
    public void Every_CSharp_block_of_the_documentation_is_covered_by_a_test()
    {
        var sources = Sources("tests").Concat(Sources("samples")).Select(File.ReadAllText).Select(Normalize).ToList();
        var uncovered = Directory.GetFiles(
            Path.Combine(MarkdownPageReader.Root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(Directory.GetDirectories(Path.Combine(MarkdownPageReader.Root, "src"))
                .SelectMany(project => Directory.GetFiles(project, "README.md")))
            .Select(path => Path.GetRelativePath(MarkdownPageReader.Root, path).Replace('\\', '/')).Except(s_pages)
            .Except(s_callers.Keys)
            .SelectMany(page => MarkdownPageReader.Blocks(page)
                .Where(block => block.Language == "csharp" && !IsInAny(sources, Normalize(block.Text)))
                .Select(block => $"{page}:{block.Line}"))
            .ToList();
        Assert.True(
            uncovered.Count == 0,
            $"No test covers the C# at {string.Join(", ", uncovered)}. Add the page to {nameof(s_pages)}, or copy "
            + "the block into a test that runs it.");

        static bool IsInAny(List<string> sources, string code) =>
            sources.Exists(source => source.Contains(code, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Console.WriteLine(undeclared);", typeof(TrueException))]
    [InlineData("int.Parse(\"not a number\");", typeof(FormatException))]
    public Task Example_that_does_not_compile_or_throws_fails_its_test(string code, Type failure) => Assert.ThrowsAsync(
        failure, () => DocExampleRunner.RunAsync(
            DocExampleProgram.Assemble(MarkdownPageReader.Parse($"```csharp\n{code}\n```")).Single()));

    private static IEnumerable<string> Sources(string folder)
    {
        var path = Path.Combine(MarkdownPageReader.Root, folder);
        return Directory.GetFiles(path, "*.cs").Concat(Directory.GetDirectories(path)
            .Where(inner => Path.GetFileName(inner) is not ("bin" or "obj" or "node_modules")).SelectMany(Sources));
    }

    /// <summary>Removes using directives and white space, which differ between a page and a test.</summary>
    private static string Normalize(string code) => Layout().Replace(code, "");

    [GeneratedRegex(@"^using [\w.]+;|\s", RegexOptions.Multiline)]
    private static partial Regex Layout();
}
