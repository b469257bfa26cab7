namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class SeedTests
{
    [Fact]
    public async Task Nodes_with_a_seed_from_a_file_or_an_option_stay_connected_when_the_seed_is_killed()
    {
        var port = $"{FreePort.Next()}";
        using var file = new TempConfigFile($"flood.seeds = [\"127.0.0.1:{port}\"]");
        await using var a = await NodeProcess.Start("a", "--config", file.Path, "--port", port);
        await using var b = await NodeProcess.Start("b", "--config", file.Path, "--port", "0");
        await using var c = await NodeProcess.Start("c", "--seed", $"127.0.0.1:{port}");
        await b.Until("b has learned the address of c", () => b.Count("connected", "c") > 0);
        Assert.Equal("", a.Errors + b.Errors);

        await a.Signal("KILL");
        await c.Disconnected("a");
        await c.Type("without the seed");
        await b.Until("the message has arrived", () => b.Received.Contains("without the seed"));
    }

    [Theory]
    [InlineData("--seed")]
    [InlineData("--peer")]
    public async Task Node_links_with_every_address_of_a_list(string option)
    {
        await using var a = await NodeProcess.Start("a");
        await using var b = await NodeProcess.Start("b");
        await using var c = await NodeProcess.Start("c", option, $"{a.Address}, {b.Address}");
        await c.Until("c has both links", () => c.Count("connected", "a") > 0 && c.Count("connected", "b") > 0);
    }
}
