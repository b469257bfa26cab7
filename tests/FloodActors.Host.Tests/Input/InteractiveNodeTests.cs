using System.Diagnostics;
using FloodActors.Host.Output;

namespace FloodActors.Host.Tests;

/// <summary>Tests interactive use: topics, JSON values, the join command, and piped output.</summary>
[Trait("Tier", "Integration")]
public sealed class InteractiveNodeTests
{
    [Fact]
    public async Task Topic_command_sets_and_resets_the_topic_of_subsequent_lines()
    {
        await using var a = await NodeProcess.Start("a");
        await using var b = await NodeProcess.Start("b", "--peer", a.Address);
        await a.Connected("b");
        foreach (var line in new[] { "/topic prices", "1.09", "/json {\"bid\": 1.1}", "/topic", "/json [1]", "hello" })
            await a.Type(line);
        await b.Until("all messages have arrived", () => b.Count("message") == 4);
        Assert.Equal(
            ["prices 1.09", "prices {\"bid\":1.1}", " [1]", " hello"],
            b.Of("message").Select(message => message.Json!.Value).Select(message =>
                (message.TryGetProperty("topic", out var topic) ? topic.GetString() : "")
                    + $" {message.GetProperty("payload")}"));
        Assert.Equal(4, a.Count("appended"));
    }

    [Theory]
    [InlineData("/json {", "/json: '{' is not JSON")]
    [InlineData("/topic \u0001", "/topic: ")]
    [InlineData("/topic $flood.x", "are reserved for FloodActors")]
    public async Task Invalid_JSON_or_topic_reports_an_error_and_the_node_keeps_running(string line, string expected)
    {
        await using var node = await NodeProcess.Start("a");
        await node.Type(line);
        await node.Until("the event is reported", () => node.Count("error") == 1);
        Assert.Contains(
            expected, node.Of("error").Single().Json!.Value.GetProperty("message").GetString(),
            StringComparison.Ordinal);
        await node.Ask("/stats", "stats");
    }

    [Fact]
    public async Task Topic_rules_are_read_from_an_environment_variable()
    {
        await using var node = await NodeProcess.StartIn(
            AppContext.BaseDirectory, new() { ["FLOOD__TOPICS"] = "other: keys = 5; orders, payments: may-repeat" });
        foreach (var line in new[] { "/topic orders", "same", "same", "/topic notes", "same", "same" })
            await node.Type(line);
        await node.Until("all lines are appended", () => node.Count("appended") == 4);
        Assert.Equal(3, (await node.Ask("/data", "data")).GetProperty("messages").GetArrayLength());
    }

    [Fact]
    public async Task Piped_standard_output_contains_only_messages()
    {
        using var process = Process.Start(CliProcessRunner.Command(["run", "--name", "us", .. TestTimeouts.Add([])]))!;
        var listening = (await process.StandardError.ReadLineAsync())!;
        Assert.StartsWith("* listening on ", listening, StringComparison.Ordinal);
        await using var other = await NodeProcess.Start("other", "--peer", listening.Split(' ')[3]);
        await other.Connected("us");
        await other.Type("hello");
        Assert.Equal("other> hello", await process.StandardOutput.ReadLineAsync());
        await process.StandardInput.WriteLineAsync("/quit");
        Assert.Equal("", await process.StandardOutput.ReadToEndAsync());
    }

    [Fact]
    public async Task Node_listening_on_a_wildcard_address_advertises_an_address_that_peers_can_reach()
    {
        await using var all = await NodeProcess.Start("all", "--hostname", "0.0.0.0");
        Assert.DoesNotContain("0.0.0.0", all.Address, StringComparison.Ordinal);
        await using var named = await NodeProcess.Start(
            "named", "--hostname", "0.0.0.0", "--public-hostname", "localhost", "--peer", all.Address);
        Assert.StartsWith("localhost:", named.Address, StringComparison.Ordinal);
        await using var other = await NodeProcess.Start("other", "--peer", named.Address);
        await named.Connected("all");
        await named.Connected("other");
    }

    [Fact]
    public async Task JSON_listener_on_port_0_reports_the_port_that_the_OS_assigned()
    {
        await using var node = await NodeProcess.Start("a", "--listen-json", "127.0.0.1:0");
        await node.Until("the event is reported", () => node.Count("accepting") == 1);
        var address = node.Of("accepting").Single().Json!.Value.GetProperty("address").GetString()!;
        await using var other = await NodeProcess.Start("b", "--connect-json", address);
        await other.Connected(address);
    }

    [Theory]
    [InlineData(MessageIdMode.Content, null, "", "--peer h:1")]
    [InlineData(MessageIdMode.Sequence, null, "a", "--peer h:1 --message-id sequence")]
    [InlineData(MessageIdMode.Content, "my tls.conf", "a", "--config \"my tls.conf\" --port 0 --name a-2 --peer h:1")]
    public void Suggested_command_for_joining_a_node_contains_all_required_options(
        MessageIdMode messageId, string? file, string name, string expected) =>
        Assert.EndsWith(
            $" {expected}", JoinCommandLineBuilder.For("h:1", messageId, file, name), StringComparison.Ordinal);
}
