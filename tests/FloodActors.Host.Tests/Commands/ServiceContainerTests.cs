using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests;

/// <summary>Tests the commands that an operator runs in a service's container, or beside it.</summary>
[Collection(ExclusiveCollection.Name), Trait("Tier", "Integration")]
public sealed class ServiceContainerTests : LocalApplicationTestBase
{
    private static readonly Dictionary<string, string> ServiceVariables = new()
    {
        ["Flood__Hostname"] = "*", ["Flood__Port"] = "4053", ["Flood__PublicHostname"] = "shop-0",
        ["Flood__PublicPort"] = "4053", ["Flood__Hardened"] = "true", ["Flood__Isolated"] = "false",
        ["Flood__Seeds"] = "shop-flood:4053", ["Flood__StayReady"] = "true", ["Flood__Store__Path"] = "/data/flood.db",
    };

    [Fact]
    public async Task Command_that_joins_the_flood_ignores_the_variables_for_the_address_of_the_service()
    {
        var home = new Dictionary<string, string> { ["XDG_DATA_HOME"] = Path.Combine(Cli.Folder, "hub") };
        await using var hub = await NodeProcess.StartIn(Cli.Folder, home, "--name", "hub");
        var variables = ServiceVariables.Concat(home).ToDictionary();

        var (exitCode, _, error) = await CliProcessRunner.RunWith("", variables, ["send", "a"]);
        Assert.True(exitCode == 0, error);
        await hub.Until("the message has arrived", () => hub.Received.SequenceEqual(["a"]));
        (exitCode, _, error) = await CliProcessRunner.RunWith("", variables, ["trigger", "b"]);
        Assert.Equal((1, true), (exitCode, error.Contains("knows no recurring job 'b'", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("Flood__Port", "flood.port is not a setting", "run")]
    [InlineData("Flood__Prot", "flood.prot is not a setting", "send", "--peer", "127.0.0.1:1", "a")]
    public async Task Lasting_node_refuses_those_variables_and_every_command_refuses_an_unknown_one(
        string variable, string expected, params string[] arguments)
    {
        var (exitCode, _, error) = await CliProcessRunner.RunWith("", new() { [variable] = "4053" }, arguments);

        Assert.Equal(2, exitCode);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DNS_name_reaches_a_node_that_advertises_one_of_its_IP_addresses()
    {
        await using var node = await NodeProcess.Start("a");
        var alias = node.Address.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);

        // The second text is a duplicate, for which the command connects again.
        foreach (var _ in Enumerable.Range(0, 2)) await Send("--peer", alias, "hello");
        await node.Until("both messages have arrived", () => node.Received.SequenceEqual(["hello", "hello"]));
        Assert.Contains("knows no recurring job 'b'", await ErrorOf("trigger", "b", "--node", alias));
    }

    [Fact]
    public async Task Advertised_address_that_the_name_does_not_list_is_reported_but_not_dialled()
    {
        await using var node = await NodeProcess.Start("a", "--hostname", "0.0.0.0", "--public-hostname", "127.0.0.2");
        var tunnel = node.Address.Replace("127.0.0.2", "127.0.0.1", StringComparison.Ordinal);

        Assert.Contains($"announces itself as {node.Address}", await ErrorOf("keys", "--node", tunnel));
        Assert.Equal(0, node.Count("connected"));
    }

    [Fact]
    public async Task Advice_for_a_store_file_in_another_container_leads_to_the_dead_letters()
    {
        var orders = Shop.Flood.Topic<string>("orders");
        await using var group = await orders.ConsumeAsync("billing", _ => throw new DeadLetterException("bad order"));
        await orders.PublishAsync("message");
        await Eventually.Holds(() => group.Status.DeadLetters == 1, "the message is a dead letter");
        File.Move(Shop.File, $"{Shop.File}.hidden");
        try
        {
            Assert.EndsWith("give NAME, --topic and --node.", await ErrorOf("dead-letters", "billing"));
            Assert.Contains("bad order", await Run("dead-letters", "billing", "--topic", "orders", "--node", "shop"));
            // A durable subscription has its dead letters only in the file, so an empty answer would be wrong.
            Assert.Contains(Shop.File, await ErrorOf("dead-letters", "audit", "--topic", "orders", "--node", "shop"));
        }
        finally
        {
            File.Move($"{Shop.File}.hidden", Shop.File);
        }
    }
}
