using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests.Http;

[Collection(ExclusiveCollection.Name), Trait("Tier", "Integration")]
public sealed class SearchFlagTests
{
    [Theory, InlineData("messages"), InlineData("scheduled"), InlineData("retrying"), InlineData("jobs")]
    public async Task Flag_refuses_a_list_at_the_URL_but_not_at_the_admin_socket(string verb)
    {
        using var cli = new InProcessCli();
        await using var node = await NodeProcess.StartIn(
            cli.Folder, new() { ["XDG_DATA_HOME"] = cli.Folder },
            "--name", "hub", "--http", "127.0.0.1:0", "--http-no-search");
        using var http = await NodeHttpApiHelpers.Client(node);

        Assert.Contains("(--http-no-search)", await ErrorOf(verb, "--node", $"{http.BaseAddress}"));
        Assert.Contains("0 ", await Run(verb, "--node", "hub"));
        Assert.Contains("no maps", await Run("maps", "--node", $"{http.BaseAddress}"));
    }
}
