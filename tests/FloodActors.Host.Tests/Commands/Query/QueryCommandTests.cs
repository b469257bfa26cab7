using System.Text.Json;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Tests the verbs that query a running node from another process.</summary>
[Trait("Tier", "Integration")]
public sealed class QueryCommandTests : InFolder
{
    private readonly Dictionary<string, string> _home;

    public QueryCommandTests() => _home = new() { ["XDG_DATA_HOME"] = Folder };

    [Fact]
    public async Task Query_commands_without_a_node_option_use_the_only_local_node()
    {
        await using var alice = await Start("alice");
        await using var bob = await NodeProcess.Start("bob", "--peer", alice.Address);
        await alice.Connected("bob");
        await bob.Type("hello");
        await alice.Until("the message has arrived", () => alice.Received.Count == 1);

        var peers = await RunSuccessfully("peers");
        Assert.Contains("bob", peers, StringComparison.Ordinal);
        using var json = JsonDocument.Parse(await RunSuccessfully("peers", "--json"));
        Assert.Equal("bob", json.RootElement.GetProperty("peers")[0].GetProperty("peer").GetString());

        var stats = await RunSuccessfully("stats");
        Assert.Matches(@"(?m)^peers +1$", stats);
        Assert.Matches(@"(?m)^received +1$", stats);
        Assert.DoesNotMatch(@"(?m) 0$", stats);
        using var counters = JsonDocument.Parse(await RunSuccessfully("stats", "--json"));
        Assert.Equal(1, counters.RootElement.GetProperty("delivered").GetInt64());
    }

    [Fact]
    public async Task Keys_command_lists_the_keys_and_get_command_prints_the_latest_value()
    {
        await using var node = await Start("alice");
        // Without --peer, the send command connects to the only node that runs on this machine.
        await RunSuccessfully("send", "--topic", "prices.eur", "--key", "USD", "--json", "{\"bid\":1.09}");
        await RunSuccessfully("send", "--topic", "names", "--key", "first", "Alice");
        await RunSuccessfully("send", "--topic", "names", "--key", "last", "Smith");
        await RunSuccessfully("send", "--topic", "names", "--key", "last", "--remove");
        await node.Until("all messages have arrived", () => node.Count("message") == 4);
        Assert.Equal("prices.eur\tUSD\nnames\tfirst\n", await RunSuccessfully("keys"));
        Assert.Equal("names\tfirst\n", await RunSuccessfully("keys", "names"));
        using var listed = JsonDocument.Parse(await RunSuccessfully("keys", "names", "--json"));
        Assert.Equal("Alice", listed.RootElement.GetProperty("payload").GetString());
        Assert.Equal("Alice\n", await RunSuccessfully("get", "names", "first"));
        Assert.Equal("{\"bid\":1.09}\n", await RunSuccessfully("get", "prices.eur", "USD"));
        using var whole = JsonDocument.Parse(await RunSuccessfully("get", "--json", "names", "first"));
        Assert.Equal("Alice", whole.RootElement.GetProperty("payload").GetString());
        var (exitCode, _, error) = await Run("get", "names", "last");
        Assert.Equal((1, "flood: the topic names has no key last.\n"), (exitCode, error));

        // Without a local node, get accepts the address of any node in the flood.
        var elsewhere = await CliProcessRunner.Run("get", "--node", node.Address, "names", "first");
        Assert.Equal((0, "Alice\n"), (elsewhere.ExitCode, elsewhere.Out));
        elsewhere = await CliProcessRunner.Run("peers", "--node", node.Address);
        Assert.Equal(2, elsewhere.ExitCode);
        Assert.Contains("--node http://HOST:PORT", elsewhere.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Send_command_copies_the_settings_needed_to_connect_from_the_local_node()
    {
        // The sending process has neither the node's environment variables nor its configuration file.
        using var file = new TempConfigFile(
            $"{TestTimeouts.Hocon}\nflood {{ label = ${{LABEL}}, message-id = sequence, content-hash = sha256 }}");
        var environment = new Dictionary<string, string>(_home) { ["LABEL"] = "production" };
        await using var node = await NodeProcess.StartIn(
            AppContext.BaseDirectory, environment, "--config", file.Path, "--name", "alice");
        await RunSuccessfully("send", "one");
        await RunSuccessfully("send", "--peer", node.Address, "two");
        await RunSuccessfully("send", "--peer", "alice", "three");
        await node.Until("all messages have arrived", () => node.Count("message") == 3);
        Assert.Equal(0, node.Count("refused"));
    }

    [Fact]
    public async Task One_of_several_nodes_is_selected_by_name_port_environment_or_dashboard_URL()
    {
        await using var alice = await Start("alice");
        await using var bob = await Start("bob", "--http", "127.0.0.1:0", "--peer", alice.Address);
        await alice.Connected("bob");
        await bob.Connected("alice");
        var (exitCode, _, error) = await Run("peers");
        Assert.Equal(2, exitCode);
        Assert.Contains($"alice ({alice.Address})", error, StringComparison.Ordinal);
        Assert.Contains("bob", await RunSuccessfully("peers", "--node", "alice"), StringComparison.Ordinal);
        var named = await CliProcessRunner.RunWith(
            "", new(_home) { ["FLOOD_PEER"] = alice.Address }, "peers");
        Assert.Contains("bob", named.Out, StringComparison.Ordinal);
        Assert.Contains(
            "alice", await RunSuccessfully("peers", "--node", bob.Address.Split(':')[1]), StringComparison.Ordinal);
        var page = bob.Of("serving").Single().Json!.Value.GetProperty("url").GetString()!;
        Assert.Contains("alice", await RunSuccessfully("peers", "--node", page), StringComparison.Ordinal);
        (_, _, error) = await Run("peers", "--node", $"http://{alice.Address}");
        Assert.Contains("it is not a node's dashboard URL", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stale_admin_socket_of_a_killed_node_is_ignored_and_removed()
    {
        await using (var killed = await Start("killed")) await killed.Signal("KILL");
        var (exitCode, _, error) = await Run("peers");
        Assert.Equal(1, exitCode);
        Assert.Contains("no node of this user runs on this machine", error, StringComparison.Ordinal);
        await using var node = await Start("next");
        Assert.Single(Directory.GetFiles(Path.Combine(_home["XDG_DATA_HOME"], "flood", "nodes")));
        await node.Type("/quit");
        Assert.Equal(0, await node.WaitForExit());
        Assert.Empty(Directory.GetFiles(Path.Combine(_home["XDG_DATA_HOME"], "flood", "nodes")));
    }

    [Fact]
    public async Task Node_is_found_when_the_data_directory_is_not_writable()
    {
        _home["XDG_DATA_HOME"] = $"/dev/null/{Guid.NewGuid():N}";
        await using var node = await Start("alice");
        Assert.Matches(@"(?m)^peers +0$", await RunSuccessfully("stats"));
        await node.Type("/quit");
        Assert.Equal(0, await node.WaitForExit());
        Assert.Equal(1, (await Run("stats")).ExitCode);
    }

    [Fact]
    public async Task Stats_watch_prints_rates_and_fails_when_the_node_exits()
    {
        await using var node = await Start("alice");
        var start = CliProcessRunner.Command(["stats", "--watch"]);
        foreach (var (name, value) in _home) start.Environment[name] = value;
        using var watching = System.Diagnostics.Process.Start(start)!;
        Assert.Contains("received/s", await watching.StandardOutput.ReadLineAsync(), StringComparison.Ordinal);
        Assert.Matches(@"^\d\d:\d\d:\d\d +0 ", await watching.StandardOutput.ReadLineAsync());
        await node.Type("/quit");
        await watching.WaitForExitAsync();
        Assert.Equal(1, watching.ExitCode);
        var error = await watching.StandardError.ReadToEndAsync();
        Assert.Contains("alice does not answer", error, StringComparison.Ordinal);
    }

    private Task<NodeProcess> Start(string name, params string[] arguments) =>
        NodeProcess.StartIn(AppContext.BaseDirectory, _home, ["--name", name, .. arguments]);

    private Task<(int ExitCode, string Out, string Error)> Run(params string[] arguments) =>
        CliProcessRunner.RunWith("", _home, arguments);

    private async Task<string> RunSuccessfully(params string[] arguments)
    {
        var (exitCode, output, error) = await Run(arguments);
        Assert.True(exitCode == 0, error);
        return output;
    }
}
