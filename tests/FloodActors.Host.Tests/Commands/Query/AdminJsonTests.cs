using System.Text;
using System.Text.Json;
using FloodActors.Hosting.Admin;
using FloodActors.Jobs;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Pins the admin JSON byte for byte: the order of fields, absent and null values, and escaping.</summary>
public sealed class AdminJsonTests
{
    private static readonly DateTimeOffset Time = new(2026, 1, 2, 3, 4, 5, TimeSpan.FromHours(1));

    [Fact]
    public void Groups_have_every_field() => AssertJson(
        """
        {"groups":[{"name":"b<é>","topic":null,"local":false,"state":"no-members","generation":7,"lag":1,"inFlight":2,
        "deadLetters":3,"members":[{"node":"a","self":true,"state":"no-quorum","partitions":4,"inFlight":5}],
        "quorum":null,"healthy":false,"problems":["\"x\""]}]}
        """,
        GroupsJson.Of(
        [
            new("b<é>", null)
            {
                State = GroupState.NoMembers, Generation = 7, Lag = 1, InFlight = 2, DeadLetters = 3,
                Members = [new("a") { IsSelf = true, State = GroupState.NoQuorum, Partitions = 4, InFlight = 5 }],
                Problems = ["\"x\""],
            },
        ]));

    [Fact]
    public void Nodes_omit_empty_fields() => AssertJson(
        """
        {"nodes":[{"name":"b","address":"h:2"},{"name":"é","address":"h:1","self":true,
        "since":"2026-01-02T03:04:05+01:00","links":["h:2"],"shares":["o/b"],"answers":["q"],"about":{"Zone":[null]}}]}
        """,
        NodesJson.Of(
        [
            new("h:2", "b"),
            new("h:1", "é")
            {
                IsSelf = true, Since = Time, Links = ["h:2"], Shares = ["o/b"], Answers = ["q"],
                About = JsonElement.Parse("""{ "Zone": [null] }"""),
            },
        ]));

    [Fact]
    public void Peers_have_every_field() => AssertJson(
        """
        {"peers":[{"peer":"a","address":"h:1","connected":true,"dialled":false,"caughtUp":false,
        "since":"2026-01-02T02:04:05.0000000Z","behind":1,"forwarded":2,"received":3,"duplicates":4,"eagerRoutes":5,
        "lazyRoutes":6}]}
        """,
        PeersJson.Of([new("a", "h:1", true, false, Time, 1, 2, 3, 4) { EagerRoutes = 5, LazyRoutes = 6 }]));

    [Fact]
    public void Subscribers_have_every_field() => AssertJson(
        """
        {"subscribers":[{"subscriber":"s","topic":null,"present":true,"behind":1,"oldest":null,"runningMs":2000,
        "setAside":3,"trouble":null}]}
        """,
        SubscribersJson.Of([new("s", null, true, 1, Time) { Running = TimeSpan.FromSeconds(2), SetAside = 3 }]));

    [Fact]
    public void Job_status_has_the_id_the_position_and_every_field_of_the_public_type() => Assert.Equal(
        ["id", "position", .. JobJsonContext.Default.JobStatus.Properties.Select(field => field.Name)],
        AdminJson.Default.JobStatusJson.Properties.Select(field => field.Name));

    [Fact]
    public void Pause_result_has_the_list_that_the_previous_release_reads() => AssertJson(
        """{"groups":[],"unsupported":[],"unconfirmed":["a"]}""", new PauseResultJson([], [], ["a"]));

    [Fact]
    public void Payload_that_was_read_is_written_unchanged_at_the_largest_depth()
    {
        var payload = $"{new string('[', 512)}1.0,\"\\u00e9é\"{new string(']', 512)}";
        var json = $$"""{"event":"message","peer":null,"origin":"o","payload":{{payload}},"hops":0}""";

        AssertJson(json, AdminJson.Read(Encoding.UTF8.GetBytes(json), typeof(MessageJson)));
    }

    private static void AssertJson(string expected, object record) =>
        Assert.Equal(expected.ReplaceLineEndings(""), Encoding.UTF8.GetString(AdminJson.BytesOf(record).Span));
}
