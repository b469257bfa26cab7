using System.Text.Json;

namespace FloodActors.Host.Tests.Persistence;

/// <summary>Tests <c>--store</c> and <c>flood log</c> with real processes.</summary>
[Trait("Tier", "Integration")]
public sealed class StoreTests : InFolder
{
    private readonly Dictionary<string, string> _home;

    public StoreTests() => _home = new() { ["XDG_DATA_HOME"] = Folder };

    private string File => Path.Combine(Folder, "data", "alice.db");

    [Fact]
    public async Task Log_command_prints_the_stored_messages_while_the_node_runs_and_after_it_exits()
    {
        await using (var node = await Start())
        {
            var found = await StoreEvent(node);
            Assert.Equal((File, 0), (found.GetProperty("path").GetString(), found.GetProperty("messages").GetInt64()));
            await node.Type("one");
            await node.Type("/topic prices.eur");
            await node.Type("/json {\"bid\": 1.09}");
            await node.Type("/topic");
            await node.Type("three");
            await node.Until("all messages are stored", async () =>
                (await node.Ask("/stats", "stats")).GetProperty("store").GetProperty("messages").GetInt64() == 3);
            Assert.Matches(
                @"^\S+ alice> one\n\S+ alice> \[prices.eur\] \{""bid"":1.09\}\n\S+ alice> three\n$", await Log());
            Assert.Matches(@"^\S+ alice> three\n$", await Log("alice", "--last", "1"));
            // "flood log --json" prints messages in the same format as "flood run --json".
            using var printed = JsonDocument.Parse(await Log(File, "--json", "--topic", "prices.*"));
            Assert.Equal(
                ("message", "alice", 1),
                (printed.RootElement.GetProperty("event").GetString(),
                    printed.RootElement.GetProperty("origin").GetString(),
                    printed.RootElement.GetProperty("position").GetInt64()));
            Assert.Equal("", await Log(File, "--since", "2099-01-01"));
            Assert.Matches(@"three\n$", await Log(File, "--since", "1h", "--from", "2"));
            await node.Signal("TERM");
            Assert.Equal(0, await node.WaitForExit());
        }
        Assert.Equal(3, (await Log(File)).Count(c => c == '\n'));
        await using var again = await Start();
        Assert.Equal(3, (await StoreEvent(again)).GetProperty("messages").GetInt64());
        var data = await again.Ask("/data", "data");
        Assert.Equal(3, data.GetProperty("messages").GetArrayLength());
    }

    [Fact]
    public async Task Log_command_prefers_a_running_node_to_a_directory_with_the_same_name()
    {
        Directory.CreateDirectory(Path.Combine(Folder, "alice"));
        await using var node = await Start();
        await node.Type("one");
        await node.Until("the message is stored", async () =>
            (await node.Ask("/stats", "stats")).GetProperty("store").GetProperty("messages").GetInt64() == 1);
        var start = CliProcessRunner.Command(["log", "alice"]);
        start.WorkingDirectory = Folder;
        foreach (var (name, value) in _home) start.Environment[name] = value;
        var (exitCode, output, error) = await CliProcessRunner.RunOf(start, "");
        Assert.Equal((0, ""), (exitCode, error));
        Assert.EndsWith(" alice> one\n", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Log_command_with_follow_prints_new_messages_until_the_reader_closes_the_pipe()
    {
        await using var node = await Start();
        await node.Type("first");
        var start = CliProcessRunner.Command(["log", "--follow"]);
        foreach (var (name, value) in _home) start.Environment[name] = value;
        using var following = System.Diagnostics.Process.Start(start)!;
        Assert.EndsWith(" alice> first", await following.StandardOutput.ReadLineAsync(), StringComparison.Ordinal);
        for (var i = 0; i < 3; i++)
        {
            await node.Type($"then {i}");
            Assert.EndsWith(
                $" alice> then {i}", await following.StandardOutput.ReadLineAsync(), StringComparison.Ordinal);
        }
        following.StandardOutput.Close();
        await following.WaitForExitAsync();
        Assert.Equal(141, following.ExitCode);
    }

    [Fact]
    public async Task Log_command_prints_all_messages_when_its_output_is_read_slowly()
    {
        const int Count = 3000;
        await using (var node = await Start())
        {
            for (var i = 0; i < Count; i++) await node.Type($"{i} {new string('x', 1000)}");
            await node.Until("all messages are appended", () => node.Count("appended") == Count);
            await node.Signal("TERM");
            Assert.Equal(0, await node.WaitForExit());
        }
        // The reader pauses until the writer has filled both the pipe and its own buffer.
        const string Slow = """dotnet "$0" log "$1" | (head -1 >/dev/null; sleep 3; wc -l)""";
        var start = new System.Diagnostics.ProcessStartInfo(
            "bash", ["-c", Slow, Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll"), File])
        {
            RedirectStandardOutput = true,
        };
        using var reading = System.Diagnostics.Process.Start(start)!;
        // "head" reads and discards more than one line, so "wc" counts slightly fewer lines than were written.
        Assert.InRange(int.Parse(await reading.StandardOutput.ReadToEndAsync(), null), Count - 100, Count - 1);
    }

    [Fact]
    public async Task Send_command_does_not_create_the_store_file_named_in_its_configuration()
    {
        await using var node = await Start();
        var own = Path.Combine(Folder, "own.db");
        using var file = new TempConfigFile($"flood.store.path = \"{own}\"");
        var (exitCode, _, error) = await CliProcessRunner.Run(
            "send", "--peer", node.Address, "--config", file.Path, "hello");
        Assert.True(exitCode == 0, error);
        Assert.False(System.IO.File.Exists(own));
    }

    [Theory]
    [InlineData("run --store notes.txt", "notes.txt is not a database: use another file")]
    [InlineData("run --store .", "is a folder")]
    [InlineData("run --name bob --store data/alice.db", "is the store of the node 'alice', and this one is 'bob'")]
    [InlineData("run --name alice --message-id sequence --store data/alice.db", "message-id")]
    [InlineData("run --name alice --store data/busy.db", "busy.db is in use already")]
    [InlineData("log notes.txt", "notes.txt is not a database: use another file")]
    [InlineData("log missing.db", "there is no file missing.db")]
    [InlineData("log nobody", "there is no file nobody, and no node runs here")]
    [InlineData("log", "specify the store file, as in")]
    [InlineData("log data/alice.db --since soon", "--since soon: it must be a duration, such as 30m or 2d, or a time")]
    [InlineData("log data/alice.db --since 1h --until 2h", "--since is not before --until")]
    [InlineData("log data/alice.db -n 3", "Did you mean --last?")]
    public async Task Invalid_usage_prints_one_line_and_overwrites_nothing(string arguments, string expected)
    {
        System.IO.File.WriteAllText(Path.Combine(Folder, "notes.txt"), "some notes");
        await using (var node = await Start())
        {
            await node.Signal("TERM");
            await node.WaitForExit();
        }
        await using var busy = arguments.Contains("busy", StringComparison.Ordinal)
            ? await NodeProcess.Start("alice", "--store", Path.Combine(Folder, "data", "busy.db")) : null;
        var start = CliProcessRunner.Command(arguments.Split(' '));
        start.WorkingDirectory = Folder;
        var (exitCode, output, error) = await CliProcessRunner.RunOf(start, "");
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(expected, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.Equal("some notes", System.IO.File.ReadAllText(Path.Combine(Folder, "notes.txt")));
    }

    private Task<NodeProcess> Start() =>
        NodeProcess.StartIn(AppContext.BaseDirectory, _home, "--name", "alice", "--store", File);

    private static async Task<JsonElement> StoreEvent(NodeProcess node)
    {
        await node.Until("the node reports its store", () => node.Count("store") == 1);
        return node.Of("store").Single().Json!.Value;
    }

    private async Task<string> Log(params string[] arguments)
    {
        var (exitCode, output, error) = await CliProcessRunner.RunWith("", _home, ["log", .. arguments]);
        Assert.True(exitCode == 0, error);
        return output;
    }
}
