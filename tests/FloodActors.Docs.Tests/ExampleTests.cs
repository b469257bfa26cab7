using System.Diagnostics;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Compiles and runs the documentation's C# straight from the pages; see <see cref="DocExampleProgram"/>.
/// </summary>
public sealed partial class ExampleTests
{
    private static readonly List<string> s_testedCode =
        [.. Sources("tests").Concat(Sources("samples")).Select(File.ReadAllText).Select(Normalize)];

    /// <summary>The READMEs whose code is one function, each with a program that calls the function.</summary>
    private static readonly Dictionary<string, string> s_callers = new()
    {
        ["src/FloodActors.EntityFrameworkCore/README.md"] = """
            var builder = WebApplication.CreateBuilder(args);
            builder.Configuration["Flood:Store:Path"] = "data/flood.db";
            FloodActors.Hosting.FloodNodeHosting.AddFloodNode(
                builder.Services, builder.Configuration.GetSection("Flood"));
            builder.Services.AddDbContext<ShopDb>(options => options.UseSqlite("Data Source=shop.db"));
            builder.Services.AddFloodOutbox<ShopDb>();
            await using var app = builder.Build();
            using var scope = app.Services.CreateScope();
            var db = scope.ServiceProvider.GetRequiredService<ShopDb>();
            db.Database.EnsureCreated();
            await PlaceAsync(new Order(17), db, scope.ServiceProvider.GetRequiredService<IFloodOutbox>());
            Console.WriteLine(db.Set<FloodOutboxMessage>().Single().Topic); // prints: orders
            app.Run();

            record Order(int Id);

            class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
            {
                protected override void OnModelCreating(ModelBuilder model) => model.AddFloodOutbox().Entity<Order>();
            }
            """,
        ["src/FloodActors.FusionCache/README.md"] = """
            var builder = WebApplication.CreateBuilder(args);
            AddCache(builder.Services, builder.Configuration);
            await using var app = builder.Build();
            await app.StartAsync();
            var cache = app.Services.GetRequiredService<ZiggyCreatures.Caching.Fusion.IFusionCache>();
            Console.WriteLine(cache.HasBackplane); // prints: True
            await app.WaitForShutdownAsync();
            """,
        ["src/FloodActors.PubSub/README.md"] = """
            using var system = ActorSystem.Create("shop", @"
                akka.actor.provider = cluster
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }");
            var cluster = Akka.Cluster.Cluster.Get(system);
            await cluster.JoinAsync(cluster.SelfAddress);
            Announce(system, system.ActorOf<Printer>()); // prints: EUR 1.09
            Console.ReadLine();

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
            await app.WaitForShutdownAsync();

            class ChatHub : Microsoft.AspNetCore.SignalR.Hub;
            """,
    };

    public static TheoryData<string> Pages =>
    [
        .. MarkdownPageReader.Pages().Except([TutorialTests.Page, SeveralServicesGuideTests.Page, .. s_callers.Keys])
            .Where(page => BlocksToRun(page).Any(block => block.Language == "csharp")),
    ];

    public static TheoryData<string> FunctionPages => [.. s_callers.Keys];

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Examples_compile_and_print_what_the_page_says(string page)
    {
        var examples = DocExampleProgram.Assemble(BlocksToRun(page));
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
        var commands = File.ReadLines(Repository.PathOf("README.md"))
            .Where(line => line.Contains("--Flood:Seeds", StringComparison.Ordinal)).ToList();

        Assert.Equal(2, commands.Count);
        Assert.All(commands, command => Assert.Matches("--Flood:Port [1-9]", command));
    }

    [Theory]
    [InlineData("CS0103", "Console.WriteLine(undeclared);")]
    [InlineData("not a number", "int.Parse(\"not a number\");")]
    [InlineData("without waiting", "await using var app = WebApplication.Create(args); await app.StartAsync();")]
    [InlineData("CS8803", "Console.WriteLine(1); record Price;", "// Add at the end\nConsole.WriteLine(2);")]
    [InlineData("CS0246", "using System.Text; new StringBuilder();", "new StringBuilder();")]
    [InlineData("0 lines match", "Console.WriteLine(1);", "// Add above app.Run()\nConsole.WriteLine(2);")]
    public async Task Example_that_does_not_work_as_pasted_fails_its_test(string error, params string[] blocks)
    {
        var page = blocks.Select(code => new CodeBlock("csharp", code, Line: 1));

        var failure = await Record.ExceptionAsync(
            () => DocExampleRunner.RunAsync(DocExampleProgram.Assemble(page)[^1]));

        Assert.Contains(error, failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Runner_does_not_stop_a_host_that_was_being_built_when_its_example_began()
    {
        await using var otherHost = WebApplication.Create();
        using var otherBuild = new DiagnosticListener("Microsoft.Extensions.Hosting");
        var (started, otherBuilt) = (new TaskCompletionSource(), new TaskCompletionSource());
        var example = DocExampleProgram.Assemble([new("csharp", "WebApplication.Create(args).Run();", Line: 1)])[0];
        var run = DocExampleRunner.RunAsync(example, _ =>
        {
            started.SetResult();
            return otherBuilt.Task;
        });
        await Task.WhenAny(started.Task, run);

        otherBuild.Write("HostBuilt", otherHost);
        otherBuilt.SetResult();

        await run.WaitAsync(otherHost.Lifetime.ApplicationStopping);
        Assert.False(otherHost.Lifetime.ApplicationStopping.IsCancellationRequested);
    }

    /// <summary>Returns a page's blocks, without the C# that it quotes from another test or from a sample.</summary>
    private static IEnumerable<CodeBlock> BlocksToRun(string page) =>
        MarkdownPageReader.Blocks(page).Where(block => block.Language != "csharp" || !IsTested(Normalize(block.Text)));

    private static bool IsTested(string code) =>
        s_testedCode.Exists(source => source.Contains(code, StringComparison.Ordinal));

    private static IEnumerable<string> Sources(string folder)
    {
        var path = Repository.PathOf(folder);
        return Directory.GetFiles(path, "*.cs").Concat(Directory.GetDirectories(path)
            .Where(inner => Path.GetFileName(inner) is not ("bin" or "obj" or "node_modules")).SelectMany(Sources));
    }

    /// <summary>Removes using directives and white space, which differ between a page and a test.</summary>
    private static string Normalize(string code) => Layout().Replace(code, "");

    [GeneratedRegex(@"^using [\w.]+;|\s", RegexOptions.Multiline)]
    private static partial Regex Layout();
}
