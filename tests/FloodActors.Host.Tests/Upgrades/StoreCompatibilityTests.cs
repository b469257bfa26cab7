using Akka.Actor;

namespace FloodActors.Host.Tests;

/// <summary>Tests compatibility with the store files and durability acknowledgements of the baseline.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class StoreCompatibilityTests : InFolder
{
    [BaselineFact]
    public async Task Baseline_acknowledges_durable_appends_and_its_store_opens_in_the_current_build()
    {
        await using var old = await Start(await Baseline.CliAsync());
        using var system = ActorSystem.Create("flood", $$"""
            akka {
              loglevel = ERROR, stdout-loglevel = OFF, actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            {{TestTimeouts.Hocon}}
            """);
        var flood = Flood.Start(
            system, configure: s => s with { NodeName = "new", StorePath = Path.Combine(Folder, "new.db") });
        Assert.IsType<Connected>(await flood.ConnectAsync(old.Address));
        for (var i = 0; i < 3; i++)
        {
            var appended = Assert.IsType<Appended>(await flood.AppendAsync($"order {i}", DurabilityLevel.OnPeers(1)));
            Assert.Equal((true, 1), (appended.IsOnDisk, appended.PeerDisks));
        }
        await old.Signal("TERM");
        Assert.Equal(0, await old.WaitForExit());

        await using var today = await Start(program: null);
        var messages = (await today.Ask("/data", "data")).GetProperty("messages");
        Assert.Equal(
            ["order 0", "order 1", "order 2"],
            messages.EnumerateArray().Select(message => message.GetProperty("payload").GetString()));
        Assert.IsType<Connected>(await flood.ConnectAsync(today.Address));
        var last = Assert.IsType<Appended>(await flood.AppendAsync("order 3", DurabilityLevel.OnPeers(1)));
        Assert.Equal(1, last.PeerDisks);
        await flood.LeaveAsync();
        await system.Terminate();
    }

    [BaselineFact]
    public async Task Store_of_the_current_build_survives_a_rollback_and_another_upgrade()
    {
        List<string> stored = [];
        foreach (var program in new[] { null, await Baseline.CliAsync(), null })
        {
            await using var node = await Start(program);
            stored.Add($"order {stored.Count}");
            await node.Type(stored[^1]);
            await node.Until($"the node has {string.Join(", ", stored)}", async () => stored.SequenceEqual(
                (await node.Ask("/data", "data")).GetProperty("messages").EnumerateArray()
                    .Select(message => message.GetProperty("payload").GetString())));
            await node.Signal("TERM");
            Assert.Equal(0, await node.WaitForExit());
        }
    }

    private Task<NodeProcess> Start(string? program) => NodeProcess.StartOf(
        program, Folder, [], "--name", "old", "--store", Path.Combine(Folder, "old.db"));
}
