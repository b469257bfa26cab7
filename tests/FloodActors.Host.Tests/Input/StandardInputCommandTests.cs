using System.Text;

namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class StandardInputCommandTests
{
    [Fact]
    public async Task Standard_input_lines_and_slash_commands_produce_the_documented_JSON_events()
    {
        await using var a = await NodeProcess.Start("a", "--capacity", "2");
        await using var b = await NodeProcess.Start("b");
        await a.Ask($"/connect {b.Address}", "connected");
        await b.Connected("a");

        Assert.True((await a.Ask("grüße", "appended")).GetProperty("new").GetBoolean());
        Assert.False((await a.Ask("grüße", "appended")).GetProperty("new").GetBoolean());
        Assert.Equal("/x", (await a.Ask("//x", "appended")).GetProperty("payload").GetString());
        Assert.Equal("", (await a.Ask("", "appended")).GetProperty("payload").GetString());
        await a.Until("the oldest message is dropped", () => a.Count("dropped") == 1);
        Assert.Equal("grüße", a.Of("dropped").Single().Text);

        await b.Until("all messages have arrived", () => b.Count("message") == 3);
        Assert.Equal(["grüße", "/x", ""], b.Received);
        var message = b.Of("message").First().Json!.Value;
        Assert.Equal(("a", 1), (message.GetProperty("peer").GetString(), message.GetProperty("hops").GetInt32()));
        Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{7}Z$", message.GetProperty("time").GetString());

        var data = (await a.Ask("/data", "data")).GetProperty("messages");
        Assert.Equal(["/x", ""], data.EnumerateArray().Select(m => m.GetProperty("payload").GetString()));
        var peer = Assert.Single((await a.Ask("/peers", "peers")).GetProperty("peers").EnumerateArray());
        Assert.Equal(("b", b.Address, true), (peer.GetProperty("peer").GetString(),
            peer.GetProperty("address").GetString(), peer.GetProperty("connected").GetBoolean()));
        var stats = await a.Ask("/stats", "stats");
        Assert.Equal((3, 1, 3), (stats.GetProperty("appended").GetInt32(),
            stats.GetProperty("appendedAgain").GetInt32(), stats.GetProperty("forwarded").GetInt32()));

        await a.Type("/disconnect b");
        await a.Disconnected("b");
        await b.Disconnected("a");
        await a.Type("/quit");
        Assert.Equal(0, await a.WaitForExit());
        Assert.Equal("", a.Errors);
    }

    [Fact]
    public async Task Invalid_UTF8_line_is_rejected_and_later_lines_are_appended()
    {
        await using var a = await NodeProcess.Start("a");
        await a.Type((byte[])[0xFF, .. "\nwindows\r\nlast"u8]);
        a.EndInput();
        await a.Until("the valid lines are appended", () => a.Count("appended") == 2);
        Assert.StartsWith("Line 1 is not UTF-8;", a.Of("rejected").Single().Reason);
        Assert.Equal(["windows", "last"], a.Of("appended").Select(e => e.Text));
        await a.Signal(IsInterruptIgnored ? "TERM" : "INT");
        Assert.Equal(0, await a.WaitForExit());
    }

    [Theory]
    [InlineData("utf-8", "\n"), InlineData("utf-16", "\r\n")]
    public async Task Input_encoding_and_line_endings_are_detected(string encoding, string lineEnd)
    {
        await using var a = await NodeProcess.Start("a");
        var written = Encoding.GetEncoding(encoding);
        await a.Type((byte[])[.. written.GetPreamble(), .. written.GetBytes($"/stats{lineEnd}grüße{lineEnd}")]);
        a.EndInput();
        await a.Until("the text is appended", () => a.Count("appended") == 1);
        Assert.Equal("grüße", a.Of("appended").Single().Text);
        Assert.Equal(1, a.Count("stats"));
    }

    /// <summary>
    /// True if SIGINT is ignored. A shell without job control starts background processes that way, and their children
    /// inherit it.
    /// </summary>
    private static bool IsInterruptIgnored =>
        (Convert.ToUInt64(File.ReadLines("/proc/self/status")
            .First(line => line.StartsWith("SigIgn:", StringComparison.Ordinal))[7..].Trim(), 16) & 2) != 0;

    [Fact]
    public async Task Second_node_with_the_same_name_is_refused_with_the_reason()
    {
        await using var hub = await NodeProcess.Start("hub");
        await using var first = await NodeProcess.Start("twin", "--peer", hub.Address);
        await hub.Connected("twin");
        await using var second = await NodeProcess.Start("twin", "--peer", hub.Address);
        await second.Until("the event is reported", () => second.Count("refused") == 1);
        Assert.Contains("the peer id 'twin' is taken", second.Of("refused").Single().Reason, StringComparison.Ordinal);
        Assert.Equal(1, hub.Count("connected"));
    }
}
