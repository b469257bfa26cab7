using System.Diagnostics;
using Akka.Actor;
using FloodActors.Compatibility;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Host.Tests;

/// <summary>Tests one flood that has a node of every earlier release between nodes of the current build.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class MixedFloodTests : InFolder
{
    /// <summary>An application that answers a query by asking all nodes for their names.</summary>
    private const string OldApplication = """
        using FloodActors;
        using FloodActors.Hosting;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;
        using Microsoft.Extensions.Logging;

        var builder = Host.CreateApplicationBuilder(args);
        builder.Logging.ClearProviders();
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.AnswerAsync("name", (int _) => Task.FromResult("old"));
        await flood.AnswerAsync("count", async (int _) =>
            (await flood.AskAllAsync<int, string>("name", 0, TimeSpan.FromMinutes(1))).Answers.Count);
        await host.WaitForShutdownAsync();
        """;

    [ReleaseFact]
    public async Task Flood_with_every_release_converges_and_answers_queries_in_both_directions()
    {
        await File.WriteAllTextAsync(Path.Combine(Folder, "Program.cs"), OldApplication);
        await File.WriteAllTextAsync(
            Path.Combine(Folder, "Directory.Build.props"),
            "<Project><ItemGroup><FrameworkReference Include='Microsoft.AspNetCore.App' /></ItemGroup></Project>");
        var application = await ProgramOfRelease.BuildAsync(
            await Release.Built("0.2.0-main.4"), Folder, "FloodActors.Hosting");
        using var first = await StartAsync("first");
        using var second = await StartAsync("second", AddressOf(first));
        await WriteAsync(first, "before");
        List<NodeProcess> chain = [];
        using var old = Process.Start("dotnet", [application, "--Flood:Peers", AddressOf(second)]);
        try
        {
            foreach (var release in Release.All)
            {
                await release.Build();
                var peer = chain.Count == 0 ? AddressOf(first) : chain[^1].Address;
                chain.Add(
                    await NodeProcess.StartOf(release.Node, Folder, [], "--name", $"r{chain.Count}", "--peer", peer));
            }
            using var last = await StartAsync("last", chain[^1].Address);
            await WriteAsync(last, "after");

            foreach (var host in new[] { first, second, last })
            {
                await using var map = await FloodOf(host).MapAsync<int>("numbers");
                await Eventually.Holds(() => map.Count == 200, "the node has the keys of both ends");
                await Eventually.HoldsAsync(
                    async () => (await FloodOf(host).NodesAsync()).Sum(node => node.Answers.Count) == 5,
                    "the node knows every responder");
            }
            var names = await FloodOf(last).AskAllAsync<int, string>("name", 0, Eventually.DefaultTimeout);
            Assert.Equal(["first", "last", "old", "second"], names.Answers.Values.Order());
            var counts = await FloodOf(first).AskAllAsync<int, int>("count", 0, Eventually.DefaultTimeout);
            Assert.Equal(4, Assert.Single(counts.Answers).Value);
            await Task.WhenAll(first.StopAsync(), second.StopAsync(), last.StopAsync());
        }
        finally
        {
            old.Kill();
            foreach (var node in chain) await node.DisposeAsync();
            await old.WaitForExitAsync();
        }
    }

    private static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    private static string AddressOf(IHost host) =>
        ((ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>()).Provider.DefaultAddress.ToString();

    private static async Task WriteAsync(IHost host, string prefix)
    {
        await using var map = await FloodOf(host).MapAsync<int>("numbers");
        for (var i = 0; i < 100; i++) await map.SetAsync($"{prefix} {i}", i);
    }

    private static async Task<IHost> StartAsync(string name, string peer = "")
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFloodNode(new ConfigurationBuilder()
            .AddInMemoryCollection([new("NodeName", name), new("Peers", peer)]).Build());
        var host = builder.Build();
        await host.StartAsync();
        await FloodOf(host).AnswerAsync("name", (int _) => Task.FromResult(name));
        return host;
    }
}
