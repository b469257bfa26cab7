using FloodActors.Host.Commands;
using FloodActors.Host.Tests.Http;
using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests.Persistence;

/// <summary>Tests the search for dead letters in a store file, at a dashboard URL and by joining the flood.</summary>
[Collection(ExclusiveCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class DeadLetterSearchCommandTests : LocalApplicationTestBase
{
    private volatile bool _isFixed;

    [Theory, InlineData("file"), InlineData("url"), InlineData("address")]
    public async Task Operator_finds_a_job_discards_a_selection_and_retries_a_cause(string source)
    {
        await using var hub = await NodeProcess.StartIn(
            Cli.Folder, new Dictionary<string, string>(), "--name", "hub", "--http", "127.0.0.1:0");
        using var http = await NodeHttpApiHelpers.Client(hub);
        await Shop.Flood.ConnectAsync($"akka.tcp://flood@{hub.Address}");
        string[] queue = source == "file" ? ["billing", "--topic", "orders", "--store", Shop.File]
            : ["billing", "--topic", "orders", "--node", source == "url" ? $"{http.BaseAddress}" : hub.Address];
        var orders = Shop.Flood.Topic<int>("orders");
        await using var group = await orders.ConsumeAsync("billing", order => _isFixed ? Task.CompletedTask
            : throw new DeadLetterException($"Order {order.Value} is {(order.Value < 3 ? "blocked" : "late")}."));
        var ids = new List<MessageId>();
        for (var order = 0; order < 120; order++) ids.Add(await orders.PublishAsync(order));
        await Eventually.HoldsAsync(async () => (await List("--newest", "--json")).Length == 120, "all are listed");

        Assert.Equal((await List("--limit", "120")).AsEnumerable().Reverse(), await List("--newest"));
        Assert.Equal(101, (await List("--limit", "101")).Length);
        Assert.Contains($"{ids[17]}", Assert.Single(await List("--find", "order 17 is")));
        var causes = (await List("--causes")).Select(line => line.Trim().Split("  ")).ToList();
        Assert.Equal(["117 Order * is late.", "3 Order * is blocked."], causes.Select(one => $"{one[0]} {one[2]}"));
        Assert.Contains("that contain 'nobody'", await ErrorOf(["retry", .. queue, "--find", "nobody"]));
        Assert.Contains("that contain 'orders'", await ErrorOf(["retry", .. queue, "--find", "orders", "--discard"]));

        _isFixed = true;
        Assert.StartsWith(
            "2 messages discarded",
            await Run(["retry", .. queue, "--discard", "--message", $"{ids[0]}", "--message", $"{ids[1]}"]));
        Assert.StartsWith("117 messages will be retried", await Run(["retry", .. queue, "--cause", causes[0][1]]));
        await Eventually.Holds(() => group.Status.DeadLetters == 1, "the selected dead letters are gone");
        Assert.Equal(ids[2], Assert.Single(await group.DeadLetters.ListAsync()).Message.Id);

        async Task<string[]> List(params string[] options) =>
            (await Run(["dead-letters", .. queue, .. options])).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    [Fact]
    public async Task Retry_names_a_pause_only_while_there_is_one()
    {
        await using var hub = await NodeProcess.StartIn(
            Cli.Folder, new Dictionary<string, string>(), "--name", "hub", "--http", "127.0.0.1:0");
        using var http = await NodeHttpApiHelpers.Client(hub);
        await Shop.Flood.ConnectAsync($"akka.tcp://flood@{hub.Address}");
        var orders = Shop.Flood.Topic<int>("orders");
        await using var group = await orders.ConsumeAsync(
            "billing", _ => throw new DeadLetterException("Late.", new IOException("No route.")));
        await orders.PublishAsync(1);
        string[] queue = ["billing", "--topic", "orders"], url = ["--node", $"{http.BaseAddress}"];
        foreach (var source in (string[][])[url, ["--node", "shop"]])
        {
            await Eventually.HoldsAsync(
                async () => (await Run(["dead-letters", .. queue, .. source, "--json"])).Length > 0, "the node has it");
        }
        Assert.Contains("Late. ---> No route.", await Run(["dead-letters", .. queue, .. url]));
        Assert.Contains("now, or when billing next starts.", await Run(["retry", .. queue, "--node", "shop"]));

        await Shop.Flood.PauseGroupAsync("billing");
        await Eventually.HoldsAsync(
            async () => (await Run(["groups", .. url])).Contains("paused   since", StringComparison.Ordinal),
            "the hub has the pause");

        foreach (var source in (string[][])[["--node", "shop"], url, ["--node", hub.Address]])
            Assert.Contains("when the pause of billing ends.", await Run(["retry", .. queue, .. source]));
        Assert.Contains("unless it is paused", await Run(["retry", .. queue, "--store", Shop.File]));
    }

    [BaselineTheory, InlineData(true), InlineData(false)]
    [Trait("Stage", "Compatibility")]
    public async Task CLI_discards_only_the_selection_at_the_URL_of_a_node_of_the_other_build(bool isCliCurrent)
    {
        var baseline = await Baseline.CliAsync();
        await using var hub = await NodeProcess.StartOf(
            isCliCurrent ? baseline : null, Cli.Folder, [], "--name", "hub", "--http", "127.0.0.1:0");
        using var http = await NodeHttpApiHelpers.Client(hub);
        await Shop.Flood.ConnectAsync($"akka.tcp://flood@{hub.Address}");
        var orders = Shop.Flood.Topic<int>("orders53");
        await using var group = await orders.ConsumeAsync("billing", _ => throw new DeadLetterException("Blocked."));
        var (kept, selected) = (await orders.PublishAsync(1), await orders.PublishAsync(2));
        await orders.PublishAsync(53);
        await Eventually.HoldsAsync(
            async () => (await NodeHttpApiHelpers.Get(http, "api/dead-letters?group=billing&topic=orders53"))
                .GetProperty("total").GetInt32() == 3,
            "the hub has the dead letters");

        Assert.StartsWith("1 message discarded", await Discard("--find", "53"));
        Assert.StartsWith("1 message discarded", await Discard("--message", $"{selected}"));

        await Eventually.Holds(() => group.Status.DeadLetters == 1, "the selected dead letters are gone");
        Assert.Equal(kept, Assert.Single(await group.DeadLetters.ListAsync()).Message.Id);

        Task<string> Discard(params string[] selection)
        {
            string[] command =
                ["retry", "billing", "--topic", "orders53", "--discard", "--node", $"{http.BaseAddress}", .. selection];
            return isCliCurrent ? Run(command) : Dotnet.RunAsync(Cli.Folder, "", "dotnet", [baseline, .. command]);
        }
    }

    [Theory, InlineData("--find", ""), InlineData("--cause", "late"), InlineData("--message", "7")]
    public void Invalid_selection_is_a_usage_error(string option, string value) => Assert.Contains(
        $"{option} {value}: it must be",
        UsageErrorFormatter.Describe(CommandLine.Parse(["retry", "billing", "--discard", option, value])));
}
