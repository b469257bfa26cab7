using FloodActors.Host.Commands;

namespace FloodActors.Host.Tests;

/// <summary>The behaviour of the CLI on which its image and the templates in deploy/ depend.</summary>
public sealed class ContainerImageTests
{
    private const string Entry = "--config /etc/flood/node.conf";

    [Theory]
    [InlineData($"{Entry} check /data/flood.db", "check /data/flood.db")]
    [InlineData($"{Entry} --version", "--version")]
    [InlineData($"{Entry} run --json", $"{Entry} --json")]
    [InlineData($"{Entry} --name send", $"{Entry} --name send")]
    [InlineData(Entry, Entry)]
    [InlineData("--config own.conf send hello", "--config own.conf send hello")]
    public void Only_a_node_receives_the_configuration_file_of_the_image(string given, string expected) =>
        Assert.Equal(expected.Split(' '), CommandLine.FromImageEntryPoint(given.Split(' ')));

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Quiet_node_prints_the_events_of_its_links_but_no_payload()
    {
        await using var node = await NodeProcess.Start("a", "--quiet", "--capacity", "1");
        var (exitCode, _, error) = await CliProcessRunner.RunWith(
            "one\ntwo\n", [], ["send", "--peer", node.Address, "--timeout", $"{TestTimeouts.Seconds}", "--file", "-"]);
        Assert.True(exitCode == 0, error);
        await node.Until("the sender has disconnected", () => node.Count("disconnected") == 1);
        Assert.Equal(0, node.Count("message") + node.Count("dropped"));
    }
}
