using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>A node with a store resumes where it stopped.</summary>
public sealed partial class RestartTests : InFolder
{
    [Fact]
    public async Task Messages_and_keys_survive_a_restart()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        for (var i = 0; i < 10; i++) await node.Append($"m{i}");
        await node.Flood.Topic<string>("settings").AppendAsync("blue", "colour");
        var before = await node.Flood.DataAsync();
        await node.Leave();

        node.Start();

        var after = await node.Flood.DataAsync();
        Assert.Equal(Describe(before), Describe(after));
        Assert.Equal("blue", (await node.Flood.Topic<string>("settings").ReadMapAsync())["colour"]);
        Assert.False(Assert.IsType<Appended>(await node.Flood.AppendAsync("m3")).IsNew);
    }

    [Fact]
    public async Task Restarted_peer_receives_exactly_the_messages_it_missed()
    {
        await using var a = new RestartableNode("a", Folder);
        await using var b = new RestartableNode("b", Folder);
        a.Start();
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        for (var i = 0; i < 500; i++) await a.Append($"m{i}");
        await Eventually.Holds(() => b.Delivered.Count == 500, "b has received all messages");
        await b.Leave();
        for (var i = 500; i < 3000; i++) await a.Append($"m{i}");
        await a.Leave();
        a.Start();
        b.Start();
        await b.Flood.ConnectAsync(a.Address);

        await Eventually.Holds(() => b.Delivered.Count >= 3000, $"b has 3000 messages, not {b.Delivered.Count}");
        await a.Append("last");
        await Eventually.Holds(() => b.Delivered.Contains("last"), "b has received the last message");

        Assert.Equal([.. Enumerable.Range(0, 3000).Select(i => $"m{i}"), "last"], b.Delivered);
        Assert.DoesNotContain(b.Events, e => e is PeerLagged or SubscriberLagged);
    }

    [Fact]
    public async Task Warning_is_logged_when_a_peer_returns_after_retention_has_deleted_messages_it_missed()
    {
        await using var a = new RestartableNode("a", Folder, settings => settings with
        {
            MessageId = MessageIdMode.Sequence, Capacity = 1, StoreKeepBytes = 1 << 20, CatchUpWindow = TimeSpan.Zero,
        });
        await using var b = new RestartableNode(
            "b", Folder, settings => settings with { MessageId = MessageIdMode.Sequence });
        a.Start();
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        await Eventually.HoldsAsync(
            async () =>
            {
                await a.Append("small");
                return Number(b, "SELECT count(*) FROM places") > 0;
            },
            "b has stored its replication checkpoint for a");
        await b.Leave();
        for (var i = 0; i < 50; i++) await a.Flood.AppendAsync(new string('x', 100_000), DurabilityLevel.OnDisk);
        Assert.Empty(a.Log);
        b.Start();
        await b.Flood.ConnectAsync(a.Address);

        await Eventually.Holds(() => a.Log.Any(), "a has logged a warning");
        Assert.Matches("^A peer was disconnected or is too slow, and may lack [0-9]+ messages", Assert.Single(a.Log));
    }

    [Fact]
    public async Task Shutdown_without_a_peer_does_not_report_locally_stored_messages_as_unreplicated()
    {
        string[] nobody = [$"127.0.0.1:{FreePort.Next()}"];
        await using var a = new RestartableNode("a", Folder, settings => settings with { Peers = nobody });
        a.Start();
        await a.Append("alone");
        await a.Flood.Topic<string>("settings").AppendAsync("blue", "colour");
        Assert.Equal(0, (await a.Flood.LeaveAsync()).Unshared);
    }

    [Fact]
    public async Task New_peer_copies_more_than_half_its_deduplication_window_without_a_warning()
    {
        await using var a = new RestartableNode("a", Folder, settings => settings with { Capacity = 10 });
        await using var b = new RestartableNode("b", Folder, settings => settings with { SeenMaxCount = 1000 });
        a.Start();
        b.Start();
        for (var i = 0; i < 800; i++) await a.Append($"m{i}");
        await a.Flood.AppendAsync("last", DurabilityLevel.OnDisk);
        await b.Flood.ConnectAsync(a.Address);

        await Eventually.Holds(() => b.Delivered.Contains("last"), "b has received the last message");
        Assert.Equal([.. Enumerable.Range(0, 800).Select(i => $"m{i}"), "last"], b.Delivered);
        Assert.Empty(a.Events.OfType<PeerLagged>());
        await a.Leave();
        Assert.Empty(a.Log);
    }

    [Fact]
    public async Task Node_with_a_corrupt_file_fails_to_start_and_releases_the_file()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        await node.Append("one");
        await node.Leave();
        Sql(node, "UPDATE messages SET ids = x'00'"); // not detected until the log is read

        var refused = Assert.Throws<FloodConfigurationException>(node.Start);

        Assert.StartsWith($"{node.File} is damaged", refused.Message, StringComparison.Ordinal);
        File.Delete(node.File);
        node.Start();
        Assert.Empty(await node.Data());
    }

    [Fact]
    public async Task Backup_of_a_running_node_can_be_restored()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        await node.Flood.Topic<string>("settings").AppendAsync("blue", "colour");
        await node.Flood.AppendAsync("one", DurabilityLevel.OnDisk);
        var copy = Path.Combine(Folder, "copy.db");
        await node.Flood.Store.BackupAsync(copy);
        await Assert.ThrowsAsync<FloodStoreException>(() => node.Flood.Store.BackupAsync(copy));
        await node.Append("after it");
        await node.Leave();

        File.Move(copy, node.File, overwrite: true);
        node.Start();

        Assert.Equal(["one"], await node.Data());
        Assert.Equal("blue", (await node.Flood.Topic<string>("settings").ReadMapAsync())["colour"]);
        Assert.True(Assert.IsType<Appended>(await node.Flood.AppendAsync("after it")).IsNew);
        Assert.False(Assert.IsType<Appended>(await node.Flood.AppendAsync("one")).IsNew);
    }

    [Fact]
    public async Task Documented_SQL_renames_a_node_and_a_subscriber()
    {
        var handled = new ConcurrentQueue<string>();
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        await node.Orders.OnEachAsync(Handle, new() { DurableName = "old" });
        await node.Publish("one");
        await Eventually.Holds(() => handled.Count == 1, "the first message is handled");
        await node.Leave();
        var commands = DocumentedCommands("UPDATE");
        Assert.Equal(2, commands.Count);
        foreach (var command in commands) Sql(node, command);

        await using var renamed = new RestartableNode("a", Folder, settings => settings with { NodeName = "new" });
        renamed.Start();
        await renamed.Publish("two");
        await renamed.Orders.OnEachAsync(Handle, new() { DurableName = "new" });

        await Eventually.Holds(() => handled.Count == 2, "the subscription resumes from its offset");
        Assert.Equal(["one", "two"], handled);

        void Handle(MessageContext<string> order) => handled.Enqueue(order.Value);
    }

    private static void Sql(RestartableNode node, string text) => Number(node, text);

    private static long? Number(RestartableNode node, string text)
    {
        using var connection = new SqliteConnection($"Data Source={node.File};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = text;
        return (long?)command.ExecuteScalar();
    }

    /// <summary>Extracts the <c>sqlite3</c> commands from docs/guides/persistence.md.</summary>
    private static List<string> DocumentedCommands(string verb) =>
        SqlCommand().Matches(File.ReadAllText(Repository.PathOf("docs/guides/persistence.md")))
            .Select(match => match.Groups[1].Value)
            .Where(command => command.StartsWith(verb, StringComparison.Ordinal)).ToList();

    [GeneratedRegex("sqlite3 data/flood.db \"([^\"]+)\"")]
    private static partial Regex SqlCommand();

    private static IEnumerable<string> Describe(FloodData data) => data.Messages.Select(
        m => $"{m.Id} {m.Received:O} {m.Origin} {m.From} {m.Hops} {m.AsText()}");
}
