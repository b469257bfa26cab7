using System.Text;
using System.Text.Json;
using FloodActors.Hosting.Admin;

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
        json => AdminJson.WriteGroups(json,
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
        json => AdminJson.WriteNodes(json,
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
        json => AdminJson.WritePeers(
            json, [new("a", "h:1", true, false, Time, 1, 2, 3, 4) { EagerRoutes = 5, LazyRoutes = 6 }]));

    [Fact]
    public void Subscribers_have_every_field() => AssertJson(
        """
        {"subscribers":[{"subscriber":"s","topic":null,"present":true,"behind":1,"oldest":null,"runningMs":2000,
        "setAside":3,"trouble":null}]}
        """,
        json => AdminJson.WriteSubscribers(
            json, [new("s", null, true, 1, Time) { Running = TimeSpan.FromSeconds(2), SetAside = 3 }]));

    private static void AssertJson(string expected, Action<Utf8JsonWriter> write)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, NodeStateJsonWriter.Options))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }
        Assert.Equal(expected.ReplaceLineEndings(""), Encoding.UTF8.GetString(stream.ToArray()));
    }
}
