using System.Diagnostics;

namespace FloodActors.Tests.Diagnostics;

/// <summary>A trace state that does not fit in a message loses whole members, as W3C Trace Context specifies.</summary>
public sealed class TraceStateTests
{
    [Theory]
    [InlineData(new[] { 200, 54 }, "ab"), InlineData(new[] { 100, 100, 100, 10 }, "ab")]
    [InlineData(new[] { 10, 129, 100, 100 }, "acd"), InlineData(new[] { 130, 130, 10 }, "ac")]
    public void Long_members_are_dropped_first_and_then_the_last_ones(int[] lengths, string keptKeys)
    {
        var members = Members(lengths);

        var header = MessageHeader.Create(TraceWith(members));

        Assert.Equal(members.Where(member => keptKeys.Contains(member[0])), MembersIn(header));
    }

    [Fact]
    public void Relay_that_needs_room_drops_only_the_last_member()
    {
        var members = Members(100, 100, 50);
        var header = MessageHeader.Create(TraceWith(members));
        header = MessageHeader.With(header, MessageHeader.TopicTag, new byte[90]);

        header = MessageHeader.With(header, MessageHeader.AgeTag, new byte[9]);

        Assert.Equal(members[..2], MembersIn(header));
        Assert.Equal(9, MessageHeader.Field(header, MessageHeader.AgeTag).Length);
    }

    [Fact]
    public async Task Truncated_state_leaves_room_for_the_baggage_of_a_keyed_value()
    {
        await using var node = TestNode.Start("node", "flood.trace = on");
        var (members, tenant) = (Members(80, 80, 80, 80), new string('x', 150));
        using var request = new Activity("request").AddBaggage("tenant", tenant).Start();
        request.TraceStateString = string.Join(',', members);

        await node.Flood.Topic<int>("t").AppendAsync(1, "key").OrThrow();

        var header = await node.Flood.Invoke(one => one.State.Keys.Latest("t").Single().Header);
        Assert.Equal($"tenant={tenant}", MessageHeader.BaggageOf(header));
        Assert.Equal(members[..1], MembersIn(header));
    }

    private static string[] Members(params int[] lengths) =>
        [.. lengths.Select((length, index) => $"{(char)('a' + index)}=".PadRight(length, 'x'))];

    private static ActivityContext TraceWith(string[] members) =>
        ActivityContext.Parse("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", string.Join(',', members));

    private static string[]? MembersIn(byte[]? header) => MessageHeader.TraceOf(header)?.TraceState?.Split(',');
}
