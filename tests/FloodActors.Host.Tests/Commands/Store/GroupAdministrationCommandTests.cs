using System.Collections.Concurrent;
using System.Text.Json;
using FloodActors.Host.Tests.Http;

namespace FloodActors.Host.Tests.Persistence;

/// <summary>
/// Administers a consumer group with the CLI, through a node that runs no member of it: by the node's name, by its
/// address and by its dashboard URL.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class GroupAdministrationCommandTests : InFolder
{
    private readonly ConcurrentQueue<string> _billed = new();
    private volatile bool _isFixed;

    private Dictionary<string, string> Home => new() { ["XDG_DATA_HOME"] = Folder };

    [Fact]
    public async Task Operator_diagnoses_retries_and_discards_dead_letters_and_then_deletes_the_group()
    {
        await using var hub = await NodeProcess.StartIn(
            Folder, Home, "--name", "hub", "--http", "127.0.0.1:0", "--message-id", "sequence", "--store", "hub.db");
        using var http = await NodeHttpApiHelpers.Client(hub);
        var url = http.BaseAddress!.ToString();
        await using var shop = new RestartableNode(
            "shop", Folder,
            s => s with { MessageId = MessageIdMode.Sequence, Peers = [$"akka.tcp://flood@{hub.Address}"] });
        shop.Start();
        var orders = shop.Flood.Topic<string>("orders");
        var billing = await orders.ConsumeAsync("billing", Bill, new() { MaxAttempts = 1 });
        var (first, second) = (await orders.PublishAsync("first"), await orders.PublishAsync("second"));
        await Eventually.HoldsAsync(
            async () => (await NodeHttpApiHelpers.Get(http, "api/dead-letters?group=billing&topic=orders"))
                .GetProperty("total").GetInt32() == 2,
            "the hub has both dead letters");

        Assert.Equal("2  billing --topic orders", (await Succeed("dead-letters", "--node", url)).Trim());
        Assert.Contains($"{first}", await Succeed("dead-letters", "billing", "--node", url));
        Assert.StartsWith("orders: ", await Succeed("topics", "ORDER", "--node", url));
        Assert.StartsWith("no topics", await Succeed("topics", "orders&more", "--node", url));
        Assert.Contains(
            $"  {first}  tried once, payload \"first\": no such customer\n",
            await Succeed(Group("dead-letters", "hub")));
        Assert.Matches(
            @"^.+payload ""second"".+\n\s*System.IO.IOException: no such customer\n.+ at .+Bill",
            await Succeed([.. Group("dead-letters", url), "--message", $"{second}"]));
        var json = JsonElement.Parse(await Succeed(
            "dead-letters", "billing", "--topic", "orders", "--store", shop.File, "--message", $"{first}", "--json"));
        Assert.Equal($"{first}", json.GetProperty("id").GetString());
        Assert.StartsWith("System.IO.IOException", json.GetProperty("exception").GetString());

        _isFixed = true;
        await Succeed([.. Group("retry", hub.Address), "--message", $"{second}", "--discard"]);
        await Eventually.Holds(() => billing.Status.DeadLetters == 1, "the member has seen the discard");
        Assert.StartsWith("1 message will be retried", await Succeed(Group("retry", url)));
        await Eventually.Holds(() => billing.Status.DeadLetters == 0, "the retry has succeeded");
        Assert.Equal(["first"], _billed);

        var (exitCode, _, error) = await CliProcessRunner.RunWith("", Home, Group("delete-group", "hub"));
        Assert.Equal(1, exitCode);
        Assert.Contains("Stop its consumers on shop first.", error);
        await billing.DisposeAsync();
        Assert.Equal("The group billing is deleted.\n", await Succeed(Group("delete-group", "hub")));
        await Eventually.HoldsAsync(
            async () => (await shop.Flood.GetGroupsAsync()).Count == 0, "the former member no longer lists the group");
    }

    private static string[] Group(string verb, string node) => [verb, "billing", "--topic", "orders", "--node", node];

    private async Task<string> Succeed(params string[] arguments)
    {
        var (exitCode, output, error) = await CliProcessRunner.RunWith("", Home, arguments);
        Assert.True(exitCode == 0, error);
        return output;
    }

    private Task Bill(MessageContext<string> order)
    {
        if (!_isFixed) throw new IOException("no such customer");
        _billed.Enqueue(order.Value);
        return Task.CompletedTask;
    }
}
