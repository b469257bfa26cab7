using System.Text.Json;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests.Queries;

[Collection(ExclusiveCollection.Name)]
public sealed class GroupsCommandTests
{
    private static readonly GroupStatus[] Groups =
    [
        new("billing", "orders")
        {
            IsLocal = true, State = GroupState.NoQuorum, Generation = 7, Lag = 1200, InFlight = 3, DeadLetters = 1,
            Members = [new("a") { IsSelf = true, State = GroupState.NoQuorum, Partitions = 256, InFlight = 3 }],
            Quorum = new(["a", "b", "c"], ["b", "c"]), Problems = ["Start\u202E a voter."],
        },
        new("report", null)
        {
            State = GroupState.Active,
            Members =
            [
                new("a") { State = GroupState.Active, Partitions = 1 }, new("bob") { State = GroupState.Active },
            ],
        },
    ];

    [Fact]
    public void Consumer_group_status_JSON_keeps_its_field_names_and_state_names()
    {
        using var expected = JsonDocument.Parse(
            """
            {"name":"billing","topic":"orders","local":true,"state":"no-quorum","generation":7,"lag":1200,"inFlight":3,
             "deadLetters":1,"members":[{"node":"a","self":true,"state":"no-quorum","partitions":256,"inFlight":3}],
             "quorum":{"majority":false,"voters":["a","b","c"],"missing":["b","c"]},"healthy":false,
             "problems":["Start\u202E a voter."]}
            """);
        Assert.True(JsonElement.DeepEquals(expected.RootElement, JsonOf(Groups)[0]), JsonOf(Groups).GetRawText());
        Assert.Equal(
            "joining active rebalancing no-quorum paused standby leaving stopped no-members paused-by-operator"
                .Split(' '),
            JsonOf([.. Enum.GetValues<GroupState>().Select(state => Groups[0] with { State = state })])
                .EnumerateArray().Select(group => group.GetProperty("state").GetString()));
    }

    [Fact]
    public void Groups_command_text_counts_the_calls_of_all_members()
    {
        var group = Groups[0] with { InFlight = 0, Members = [new("a") { IsSelf = true }, new("b") { InFlight = 2 }] };

        Assert.Contains(", 2 in flight,", GroupsCommand.LinesOf(GroupsJson.Of([group])).First());
    }

    [Fact]
    public void Groups_command_text_lists_members_quorum_state_and_sanitized_problem_descriptions() => Assert.Equal(
        [
            "billing (topic orders): no-quorum, lag 1,200, 3 in flight, 1 dead letter",
            "  member   a  no-quorum, 256 partitions, 3 in flight",
            "  quorum   no majority, 1 of 3 voters reachable; missing: b, c",
            "  problem  Start\uFFFD a voter.",
            "",
            "report (singleton task): active",
            "  member   a    active, owns the task",
            "  member   bob  active, waiting",
        ],
        new NodeAnswer<GroupsJson>(GroupsJson.Of(Groups), default).Lines(asJson: false, GroupsCommand.LinesOf));

    [Fact]
    public void Groups_command_lists_the_members_of_each_application()
    {
        GroupMemberStatus[] members =
        [
            new("a") { Application = "Shop" }, new("b") { Application = "Mail" }, new("c") { Application = "Shop" },
            new("without-a-name"),
        ];

        GroupStatus[] groups = [new("cleanup", null) { Members = members }];

        Assert.Equal("Shop", JsonOf(groups)[0].GetProperty("members")[0].GetProperty("application").GetString());
        Assert.Equal(
            ["  app      Shop on a, c", "  app      Mail on b"], GroupsCommand.LinesOf(GroupsJson.Of(groups)).Skip(5));
    }

    [Fact]
    public void Groups_command_shows_the_messages_that_were_passed_over_on_a_guess()
    {
        var json = new GroupsJson([GroupsJson.Of(Groups).Groups[0] with { PassedOverByGuess = 1200 }]);
        Assert.Contains(
            "  guessed  1,200 messages passed over on a guess; the members' logs name the types",
            GroupsCommand.LinesOf(json));
    }

    [Fact]
    public async Task Groups_command_shows_the_dead_letter_count_and_counts_lag_only_for_the_topic_of_the_group()
    {
        using var cli = new InProcessCli();
        await using var node = new RestartableNode(
            "shop", cli.Folder, settings => settings with { MessageId = MessageIdMode.Sequence });
        node.Start();
        await using var server = AdminSocketServer.Open(new LocalNodeDescription(node.Flood), Assert.Fail);
        Assert.StartsWith("no consumer groups", await InProcessCli.Run("groups"));

        var finish = new TaskCompletionSource();
        var orders = node.Flood.Topic("orders", FloodCodec.Text);
        await using var consumer = await orders.ConsumeAsync(
            "billing", order => order.Value == "bad" ? throw new DeadLetterException("no such customer") : finish.Task);
        try
        {
            foreach (var order in new[] { "bad", "slow" }) await orders.AppendAsync(order);
            for (var i = 0; i < 20; i++) await node.Append("unrelated");
            await Eventually.HoldsAsync(
                async () => (await InProcessCli.Run("groups")).ReplaceLineEndings("\n").StartsWith(
                    "billing (topic orders): active, lag 1, 1 in flight, 1 dead letter\n"
                        + "  member   shop  active, 256 partitions, 1 in flight\n",
                    StringComparison.Ordinal),
                "the command shows the group");
            using var json = JsonDocument.Parse(await InProcessCli.Run("groups", "--json"));
            Assert.Equal(1, json.RootElement.GetProperty("groups")[0].GetProperty("lag").GetInt64());
        }
        finally
        {
            finish.SetResult();
        }
    }

    private static JsonElement JsonOf(IReadOnlyList<GroupStatus> groups) =>
        JsonElement.Parse(AdminJson.BytesOf(GroupsJson.Of(groups)).Span).GetProperty("groups");
}
