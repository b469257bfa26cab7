using System.Text.RegularExpressions;

namespace FloodActors.Docs.Tests;

/// <summary>Runs the C# examples of a checkout's manual and READMEs with the current build.</summary>
/// <param name="root">The checkout: this repository, or the files of the baseline.</param>
internal sealed partial class ManualExamples(string root)
{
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

    private readonly List<string> _testedCode =
    [
        .. Sources(Path.Combine(root, "tests")).Concat(Sources(Path.Combine(root, "samples")))
            .Select(File.ReadAllText).Select(Normalize),
    ];

    /// <summary>The pages that have examples, except those whose programs run in processes of their own.</summary>
    public IEnumerable<string> Pages => MarkdownPageReader.Pages(root)
        .Except([TutorialTests.Page, SeveralServicesGuideTests.Page])
        .Where(page => BlocksToRun(page).Any(block => block.Language == "csharp"));

    public Task RunAsync(string page)
    {
        var examples = DocExampleProgram.Assemble(BlocksToRun(page));
        Assert.NotEmpty(examples);
        return Task.WhenAll(examples.Select(example => Task.Run(() => DocExampleRunner.RunAsync(example))));
    }

    /// <summary>Returns a page's blocks, without the C# that it quotes from another test or from a sample.</summary>
    private IEnumerable<CodeBlock> BlocksToRun(string page)
    {
        var blocks = MarkdownPageReader.Blocks(Path.Combine(root, page));
        if (!s_callers.TryGetValue(page, out var caller))
            return blocks.Where(block => block.Language != "csharp" || !IsTested(Normalize(block.Text)));
        var function = blocks.Single(block => block.Language == "csharp").Text;
        return MarkdownPageReader.Parse($"```csharp\n{function}\n{caller}\n```");
    }

    private bool IsTested(string code) => _testedCode.Exists(source => source.Contains(code, StringComparison.Ordinal));

    private static IEnumerable<string> Sources(string folder) =>
        Directory.GetFiles(folder, "*.cs").Concat(Directory.GetDirectories(folder)
            .Where(inner => Path.GetFileName(inner) is not ("bin" or "obj" or "node_modules")).SelectMany(Sources));

    /// <summary>Removes using directives and white space, which differ between a page and a test.</summary>
    private static string Normalize(string code) => Layout().Replace(code, "");

    [GeneratedRegex(@"^using [\w.]+;|\s", RegexOptions.Multiline)]
    private static partial Regex Layout();
}
