namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class SeedTests
{
    [Fact]
    public async Task Sample_nodes_and_a_node_with_the_seed_option_stay_connected_when_the_seed_is_killed()
    {
        var port = $"{FreePort.Next()}";
        using var fileA = await SampleAsync("node-a");
        using var fileB = await SampleAsync("node-b");
        await using var a = await NodeProcess.Start("a", "--config", fileA.Path);
        await using var b = await NodeProcess.Start("b", "--config", fileB.Path, "--port", "0");
        await using var c = await NodeProcess.Start("c", "--seed", $"127.0.0.1:{port}");
        await b.Until("b has learned the address of c", () => b.Count("connected", "c") > 0);
        Assert.Equal("", a.Errors + b.Errors);

        await a.Signal("KILL");
        await c.Disconnected("a");
        await c.Type("without the seed");
        await b.Until("the message has arrived", () => b.Received.Contains("without the seed"));

        async Task<TempConfigFile> SampleAsync(string name) =>
            new((await File.ReadAllTextAsync($"hocon/{name}.conf")).Replace("4061", port, StringComparison.Ordinal));
    }
}
