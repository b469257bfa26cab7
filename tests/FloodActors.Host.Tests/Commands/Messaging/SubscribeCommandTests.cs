using System.Diagnostics;

namespace FloodActors.Host.Tests.Messaging;

/// <summary>Tests <c>flood sub</c> against real nodes.</summary>
[Trait("Tier", "Integration")]
public sealed class SubscribeCommandTests
{
    [Fact]
    public async Task Sub_command_prints_only_matching_topics_and_exits_after_the_requested_message_count()
    {
        await using var node = await NodeProcess.Start("a");
        await node.Type("/topic prices.eur");
        await node.Type("old");
        await node.Ask("/data", "data");
        using var sub = Sub(node, "--raw", "--count", "2", "prices.>");
        await node.Until("the subscriber has connected", () => node.Count("connected") == 1);
        foreach (var line in new[] { "1.09", "/json {\"bid\":1.1}", "/topic", "to everybody" }) await node.Type(line);
        Assert.Equal("1.09\n{\"bid\":1.1}\n", await sub.StandardOutput.ReadToEndAsync());
        await sub.WaitForExitAsync();
        Assert.Equal(0, sub.ExitCode);
    }

    [Fact]
    public async Task Raw_output_omits_tombstones()
    {
        await using var node = await NodeProcess.Start("a");
        using var sub = Sub(node, "--raw", "--count", "2", "jobs");
        await node.Until("the subscriber has connected", () => node.Count("connected") == 1);
        foreach (var what in new[] { "echo 1", "--remove", "echo 2" })
        {
            var (exitCode, _, error) = await CliProcessRunner.Run(
                "send", "--peer", node.Address, "--topic", "jobs", "--key", "next", what);
            Assert.True(exitCode == 0, error);
        }
        Assert.Equal("echo 1\necho 2\n", await sub.StandardOutput.ReadToEndAsync());
    }

    [Fact]
    public async Task Sub_command_with_the_all_and_json_options_prints_earlier_messages_as_JSON_events()
    {
        await using var node = await NodeProcess.Start("a", "--message-id", "sequence");
        await node.Type("old");
        await node.Ask("/data", "data");
        using var sub = Sub(node, "--all", "--json", "--count", "1");
        var message = NodeJsonOutputEvent.Parse((await sub.StandardOutput.ReadLineAsync())!);
        Assert.Equal(("message", "old"), (message.Name, message.Text));
        await sub.WaitForExitAsync();
        Assert.Equal(0, sub.ExitCode);
    }

    private static Process Sub(NodeProcess node, params string[] arguments) =>
        Process.Start(CliProcessRunner.Command(["sub", "--peer", node.Address, .. arguments]))!;
}
