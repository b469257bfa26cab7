using System.Net;
using System.Net.Sockets;

namespace FloodActors.Host.Tests.Messaging;

/// <summary>Tests <c>flood send</c> against real nodes.</summary>
[Trait("Tier", "Integration")]
public sealed class SendTests
{
    [Fact]
    public async Task Send_exits_with_0_when_the_peer_has_the_message()
    {
        await using var node = await NodeProcess.Start("a");
        Assert.Equal("", await Send(node, "hello"));
        await node.Until("the message has arrived", () => node.Received.SequenceEqual(["hello"]));
        await node.Until("the sender has disconnected", () => node.Count("disconnected") == 1);
        Assert.EndsWith("left the flood", node.Of("disconnected").Single().Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Send_exits_with_1_when_the_peer_is_unreachable()
    {
        // Bind a port without listening on it.
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var (exitCode, _, error) = await CliProcessRunner.Run(
            "send", "--peer", $"{silent.LocalEndPoint}", "--timeout", "1", "hello");
        Assert.Equal(1, exitCode);
        Assert.Contains(
            "did not acknowledge the message within 1 s", Assert.Single(error.TrimEnd().Split('\n')),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Same_message_sent_twice_is_delivered_twice_despite_content_deduplication()
    {
        await using var node = await NodeProcess.Start("a");
        await Send(node, "backup finished");
        await Send(node, "backup finished");
        await Send(node, "--topic", "t", "--json", "[1]");
        await Send(node, "--topic", "t", "--json", "[1]");
        await node.Until("all messages have arrived", () => node.Count("message") == 4);
        Assert.Equal(["backup finished", "backup finished"], node.Received.Take(2).Select(text => text!.TrimEnd()));
        Assert.All(
            node.Of("message").Skip(2),
            sent => Assert.Equal("[1]", sent.Json!.Value.GetProperty("payload").ToString()));
    }

    [Fact]
    public async Task Sending_the_same_JSON_value_twice_without_a_topic_fails_when_ids_are_content_hashes()
    {
        await using var node = await NodeProcess.Start("a");
        await Send(node, "--json", "[1]");
        var (exitCode, _, error) = await Run(node, "", "--json", "[1]");
        Assert.Equal(1, exitCode);
        Assert.Contains("this flood has already seen the same JSON value", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Send_sets_and_removes_the_value_of_a_key()
    {
        await using var node = await NodeProcess.Start("a");
        await Send(node, "--topic", "prices", "--key", "EUR/USD", "--json", "{\"bid\": 1.09}");
        await node.Until("the value has arrived", () => node.Count("message") == 1);
        var message = node.Of("message").Single().Json!.Value;
        Assert.Equal("prices", message.GetProperty("topic").GetString());
        Assert.Equal("EUR/USD", message.GetProperty("key").GetString());
        Assert.Equal("{\"bid\":1.09}", message.GetProperty("payload").GetRawText());
        await Send(node, "--topic", "prices", "--key", "EUR/USD", "--remove");
        await node.Until(
            "the key is removed", () => node.Of("message").Any(e => e.Json!.Value.TryGetProperty("removed", out _)));
    }

    [Fact]
    public async Task Send_with_the_file_option_sends_each_line_as_a_message()
    {
        await using var node = await NodeProcess.Start("a");
        Assert.Equal(0, (await Run(node, "one\n\"two\"\none\n", "--file", "-")).ExitCode);
        await node.Until("all lines have arrived", () => node.Count("message") == 3);
        Assert.Equal(["one", "\"two\"", "one"], node.Received.Select(text => text!.TrimEnd()));
        Assert.Equal(0, (await Run(node, "{\"a\":1}\n[2]\n \n", "--topic", "t", "--json", "--file", "-")).ExitCode);
        await node.Until("all values have arrived", () => node.Count("message") == 5);
        Assert.Equal(
            ["{\"a\":1}", "[2]"],
            node.Of("message").Skip(3).Select(sent => sent.Json!.Value.GetProperty("payload").GetRawText()));
    }

    [Fact]
    public async Task Input_that_exceeds_the_log_of_the_sender_arrives_completely()
    {
        await using var node = await NodeProcess.Start("a");
        var lines = Enumerable.Range(0, 100).Select(number => $"{number}").ToList();
        var (exitCode, _, error) = await CliProcessRunner.RunWith(
            string.Join('\n', lines.Select(line => line.PadRight(30_000, 'x'))),
            new() { ["FLOOD__CAPACITY_BYTES"] = "1MiB", ["FLOOD__MAX_MESSAGE_SIZE"] = "64KiB" },
            ["send", "--peer", node.Address, "--timeout", $"{TestTimeouts.Seconds}", "--file", "-"]);
        Assert.True(exitCode == 0, error);
        await node.Until("the sender has disconnected", () => node.Count("disconnected") == 1);
        Assert.Equal(lines, node.Received.Select(text => text!.TrimEnd('x')));
    }

    [Fact]
    public async Task Invalid_lines_are_reported_and_skipped_and_all_others_are_sent()
    {
        await using var node = await NodeProcess.Start("a");
        var (exitCode, _, error) = await Run(
            node, "[1]\n{\n{\"id\":9007199254740993}\nNaN\n[2]\n", "--json", "--file", "-");
        Assert.Equal(2, exitCode);
        Assert.Contains("--file -, line 2: '{' is not JSON", error, StringComparison.Ordinal);
        Assert.Contains("--file -, line 3: ", error, StringComparison.Ordinal);
        Assert.Contains("--file -, line 4: ", error, StringComparison.Ordinal);
        Assert.Contains("3 lines were skipped, and all others were sent.", error, StringComparison.Ordinal);
        await node.Until("both messages have arrived", () => node.Count("message") == 2);
    }

    [Fact]
    public async Task Summary_says_that_nothing_was_sent_if_every_line_is_skipped()
    {
        await using var node = await NodeProcess.Start("a");
        var (exitCode, _, error) = await Run(node, "a\rb\rc\r", "--file", "-");
        Assert.Equal(2, exitCode);
        Assert.Contains("1 line was skipped, and nothing was sent.", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Multi_line_JSON_document_is_rejected_without_sending_anything()
    {
        await using var node = await NodeProcess.Start("a");
        var (exitCode, _, error) = await Run(node, "[\n  1,\n  2\n]\n", "--json", "--file", "-");
        Assert.Equal(2, exitCode);
        Assert.Contains("jq -c '.[]'", Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.Equal(0, node.Count("message"));
    }

    [Fact]
    public async Task Doubled_carriage_returns_do_not_produce_empty_messages()
    {
        await using var node = await NodeProcess.Start("a");
        Assert.Equal(0, (await Run(node, "one\r\r\ntwo\r\r\n", "--file", "-")).ExitCode);
        await node.Until("both messages have arrived", () => node.Count("message") == 2);
        Assert.Equal(["one", "two"], node.Received);
    }

    [Fact]
    public async Task Send_reports_how_many_lines_were_duplicates()
    {
        await using var node = await NodeProcess.Start("a");
        await Run(node, "one\ntwo\n", "--file", "-");
        var (exitCode, _, error) = await Run(node, "one\nthree\n", "--file", "-");
        Assert.Equal(0, exitCode);
        Assert.Contains("1 of 2 messages were sent before", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("one line\n", "one line")]
    [InlineData("no line feed", "no line feed")]
    [InlineData("two\nlines\r\n", "two\nlines")]
    [InlineData("", "")]
    public async Task Send_reads_the_message_from_standard_input(string input, string expected)
    {
        await using var node = await NodeProcess.Start("a");
        Assert.Equal(0, (await Run(node, input, "-")).ExitCode);
        await node.Until("the message has arrived", () => node.Received.SequenceEqual([expected]));
    }

    [Fact]
    public async Task Send_uses_the_deduplication_mode_of_the_peer_unless_a_mode_is_specified()
    {
        await using var node = await NodeProcess.Start("a", "--message-id", "sequence");
        await Send(node, "ok");
        await Send(node, "ok");
        await node.Until("both messages have arrived", () => node.Received.SequenceEqual(["ok", "ok"]));
        var (exitCode, _, error) = await Run(node, "", "--message-id", "content", "hello");
        Assert.Equal(1, exitCode);
        Assert.Contains("Omit --message-id", Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Environment_variables_set_the_peer_address_and_the_deduplication_mode()
    {
        await using var node = await NodeProcess.Start("a", "--message-id", "sequence");
        var environment = new Dictionary<string, string>
        {
            ["FLOOD_PEER"] = node.Address,
            ["FLOOD_MESSAGE_ID"] = "sequence",
        };
        await using var other = await NodeProcess.StartIn(AppContext.BaseDirectory, environment, "--name", "b");
        await node.Connected("b");
        var sent = await CliProcessRunner.RunWith(
            "", environment, "send", "--timeout", $"{TestTimeouts.Seconds}", "hi");
        Assert.Equal(0, sent.ExitCode);
        await other.Until("the message has arrived", () => other.Received.SequenceEqual(["hi"]));
        environment["FLOOD_MESSAGE_ID"] = "name";
        var (exitCode, _, error) = await CliProcessRunner.RunWith("", environment, "send", "hi");
        Assert.Equal(2, exitCode);
        Assert.Contains("FLOOD_MESSAGE_ID is 'name'", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("TEXT", "'--peer' is required")]
    [InlineData("--peer 127.0.0.1:1", "needs TEXT, the message, as an argument")]
    [InlineData("--peer 127.0.0.1:1 --key k TEXT", "a key requires a topic")]
    [InlineData("--peer 127.0.0.1:1 --topic $flood.shared TEXT", "are reserved for FloodActors")]
    [InlineData("--peer 127.0.0.1:1 --topic $flood.x --file /dev/null", "are reserved for FloodActors")]
    [InlineData("--peer 127.0.0.1:1 --json {", "'{' is not JSON")]
    [InlineData("--peer 127.0.0.1:1 --file /no/such", "there is no such file")]
    [InlineData("--peer 127.0.0.1:1 --file x TEXT", "either TEXT or --file")]
    public async Task Invalid_usage_prints_one_line_and_exits_with_2(string arguments, string expected)
    {
        var (exitCode, output, error) = await CliProcessRunner.Run(["send", .. arguments.Split(' ')]);
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(expected, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    /// <summary>
    /// Sends a message and returns standard output. Standard error may contain notices about a slow peer.
    /// </summary>
    private static async Task<string> Send(NodeProcess node, params string[] arguments)
    {
        var (exitCode, output, error) = await Run(node, "", arguments);
        Assert.True(exitCode == 0, error);
        return output;
    }

    private static Task<(int ExitCode, string Out, string Error)> Run(
        NodeProcess node, string input, params string[] arguments) =>
        CliProcessRunner.RunWith(
            input, [], ["send", "--peer", node.Address, "--timeout", $"{TestTimeouts.Seconds}", .. arguments]);
}
