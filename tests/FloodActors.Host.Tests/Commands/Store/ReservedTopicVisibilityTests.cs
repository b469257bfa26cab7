namespace FloodActors.Host.Tests.Persistence;

/// <summary>
/// Tests that the CLI shows messages of the library's internal <c>$flood.</c> topics only on request.
/// </summary>
public sealed class ReservedTopicVisibilityTests
{
    [Fact, Trait("Tier", "Integration")]
    public async Task Log_command_hides_reserved_topics_by_default_and_excludes_them_from_the_last_N_messages()
    {
        using var folder = new TempFolder();
        await using var node = new RestartableNode("shop", folder.Path);
        node.Start();
        await node.Append("hello");
        Assert.IsType<Appended>(await node.Flood.Topic("$flood.shared", FloodCodec.Text).AppendAsync("{}"));
        await node.Leave();
        Assert.EndsWith("> hello\n", (await CliProcessRunner.Run("log", node.File, "--last", "1")).Out);
        Assert.Contains("[$flood.shared]", (await CliProcessRunner.Run("log", node.File, "--topic", "$flood.>")).Out);
    }
}
