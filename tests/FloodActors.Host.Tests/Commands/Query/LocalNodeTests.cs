using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Tests the CLI against a local application, whose actor system is not named <c>flood</c>.</summary>
[Collection(ExclusiveCollection.Name)]
public sealed class LocalNodeTests : IAsyncLifetime, IDisposable
{
    private readonly InProcessCli _cli = new();
    private readonly RestartableNode _shop;

    public LocalNodeTests() => _shop = new RestartableNode("shop", _cli.Folder);

    private string Endpoint => _shop.Address.Split('@')[1];

    public Task InitializeAsync()
    {
        _shop.Start();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _shop.DisposeAsync();

    public void Dispose() => _cli.Dispose();

    [Fact]
    public async Task CLI_finds_a_local_application_by_its_port_and_by_every_form_of_its_address()
    {
        await using var server = OpenAdminSocket();
        foreach (var selector in new[] { Endpoint.Split(':')[1], Endpoint, _shop.Address })
        {
            Assert.StartsWith("peers", await Run("stats", "--node", selector));
            Assert.StartsWith($"{_shop.File} is intact.", await Run("check", selector));
        }
        await Run("send", "--peer", Endpoint, "--timeout", "120", "hello");
        await Eventually.Holds(() => _shop.Delivered.Contains("hello"), "the application has the message");
    }

    [Fact]
    public async Task Node_without_a_host_is_found_after_the_call_that_the_error_names()
    {
        Assert.Contains("FloodAdminSocket.Open(flood)", await ErrorOf("peers"));
        Assert.Contains("FloodAdminSocket.Open(flood)", await ErrorOf("stats", "--node", Endpoint));

        Hosting.FloodAdminSocket.Open(_shop.Flood);

        Assert.StartsWith("peers", await Run("stats"));
        await _shop.Leave();
        await Eventually.Holds(() => AdminSocketPaths.All.Count == 0, "the socket has closed with the node");
    }

    [Fact]
    public async Task Suspended_local_node_does_not_block_CLI_commands_and_its_socket_is_named_in_errors()
    {
        await using var server = OpenAdminSocket();
        // The kernel completes connections to a paused process, which then neither reads nor writes.
        var path = Path.Combine(UserDataFolder.PathOf("nodes")!, $"{Environment.MachineName}-0");
        using var paused = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        paused.Bind(new UnixDomainSocketEndPoint(path));
        paused.Listen();

        Assert.StartsWith("peers", await Run("stats", "--node", "shop"));
        Assert.Contains(path, await ErrorOf("send", "--timeout", "1", "which of the two?"));
    }

    [LinuxFact]
    public async Task Node_is_found_when_its_socket_path_would_be_too_long()
    {
        // Choose a folder so long that the admin socket's temporary path fits the 108-byte limit of Unix sockets, but
        // its final path does not.
        var spare = 109 - $"{_cli.Folder}//flood/nodes/{Environment.MachineName}-{Environment.ProcessId}".Length;
        _cli.Set("XDG_DATA_HOME", Path.Combine(_cli.Folder, new string('x', spare)));
        await using var server = OpenAdminSocket();
        // Simulate a stale socket file that a node of an earlier release left behind.
        var folder = Directory.CreateDirectory(UserDataFolder.PathOf("nodes")!).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, $"{Environment.MachineName}-12345678"), "");
        Assert.Contains("\"peers\"", await Run("peers", "--json"));
    }

    [Fact]
    public async Task Admin_socket_rejects_an_oversized_query_without_waiting_for_the_rest_of_it()
    {
        await using var server = OpenAdminSocket();
        using var socket = await AdminSocketPaths.ConnectAsync(Assert.Single(AdminSocketPaths.All));
        await using var stream = new NetworkStream(socket!);
        await stream.WriteAsync(new byte[256]);
        using var answer = await JsonDocument.ParseAsync(stream);
        Assert.Equal("a query has at most 256 bytes.", answer.RootElement.GetProperty("reason").GetString());
    }

    [Fact]
    public async Task JSON_output_escapes_Unicode_bidirectional_override_characters()
    {
        const string Text = "a\u202Eb";
        await using var server = OpenAdminSocket();
        await _shop.Flood.DescribeAsync(JsonSerializer.SerializeToElement(new[] { Text }));
        await _shop.Flood.SubscribeAsync<string>(
            "orders.*", _ => throw new IOException(Text), new() { DurableName = "billing", MaxAttempts = 1 });
        await _shop.Flood.Topic("names", FloodCodec.Text).AppendAsync(Text, "first");
        await _shop.Flood.Topic<string>("orders.new").PublishAsync(Text);
        await Eventually.HoldsAsync(
            async () => (await Run("dead-letters")).Length > 0, "a message is dead-lettered");
        string[][] commands = [["nodes"], ["keys"], ["get", "names", "first"], ["dead-letters", "billing"]];
        foreach (var command in commands)
        {
            var output = await Run([.. command, "--json"]);
            Assert.DoesNotContain('\u202E', output);
            Assert.Contains(@"a\u202eb", output, StringComparison.OrdinalIgnoreCase);
        }
    }

    [Fact]
    public async Task Backup_command_reports_the_last_log_position_in_the_copy_while_the_node_keeps_writing()
    {
        using var stop = new CancellationTokenSource();
        var writing = Task.Run(async () =>
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
                await _shop.Flood.AppendAsync($"{i}", DurabilityLevel.OnDisk);
        });
        await Eventually.Holds(() => End(_shop.File) > 0, "the node has stored a message");
        for (var i = 0; i < 20; i++)
        {
            var copy = Path.Combine(_cli.Folder, $"copy-{i}.db");
            var output = await Run("backup", copy, _shop.File);
            Assert.Contains(FormattableString.Invariant($"up to position {End(copy) - 1:N0} of"), output);
        }
        await stop.CancelAsync();
        await writing;

        static long End(string path)
        {
            using var file = FloodLogFile.Open(path);
            return file.Look().Next;
        }
    }

    [Fact]
    public async Task Check_command_and_node_startup_give_the_same_advice_for_a_corrupted_store()
    {
        await _shop.Flood.Topic("names", FloodCodec.Text).AppendAsync("intact value", "first");
        await _shop.Leave();
        var bytes = await File.ReadAllBytesAsync(_shop.File);
        bytes[bytes.AsSpan().IndexOf("intact value"u8)] ^= 1;
        await File.WriteAllBytesAsync(_shop.File, bytes);

        var advice = (await ErrorOf("check", _shop.File)).Replace($"{_shop.File} is damaged:", "");
        Assert.EndsWith($"):{advice}", Assert.ThrowsAny<Exception>(_shop.Start).Message);
    }

    [Fact]
    public async Task Damaged_dead_letter_is_skipped_in_the_listing_and_check_advises_only_to_discard_it()
    {
        var orders = _shop.Flood.Topic<string>("orders");
        var billing = await orders.SubscribeAsync(
            _ => throw new DeadLetterException("no price"), new() { DurableName = "billing" });
        foreach (var order in new[] { "one", "two" }) await orders.PublishAsync(order);
        await Eventually.HoldsAsync(async () => (await billing.DeadLetters.ListAsync()).Count == 2, "both have failed");
        var failed = (await billing.DeadLetters.ListAsync()).Select(dead => dead.Message).ToList();
        await _shop.Leave();
        _shop.DamageDeadLetter(failed[0].Position);

        Assert.Equal(
            $"{_shop.File} has damaged dead letters: discard them (see 'flood help retry'). The rest of the store is "
                + "intact.",
            await ErrorOf("check", _shop.File));
        string[] queue = ["billing", "--topic", "orders", "--store", _shop.File];
        var (console, errors) = (Console.Error, new StringWriter());
        Console.SetError(errors);
        try
        {
            Assert.Contains(
                $"{failed[1].Id}", Assert.Single((await Run(["dead-letters", .. queue])).Trim().Split('\n')));
        }
        finally
        {
            Console.SetError(console);
        }
        Assert.Contains($"The dead letter {failed[0].Id} of the subscriber 'billing'", errors.ToString());

        await Run(["retry", .. queue, "--discard", "--message", $"{failed[0].Id}"]);
        Assert.Contains("is intact", await Run("check", _shop.File));
    }

    [Fact]
    public async Task Systemd_unit_has_no_restart_limit_and_its_example_command_finds_the_running_node()
    {
        var unit = await File.ReadAllTextAsync(Repository.PathOf("deploy/systemd/flood.service"));
        Assert.Matches(@"(?ms)^\[Unit\].*^StartLimitIntervalSec=0$.*^\[Service\].*^RestartSec=[1-9]", unit);

        _cli.Set("XDG_DATA_HOME", _cli.Folder + Regex.Match(unit, @"(?m)^Environment=XDG_DATA_HOME=(\S+)").Groups[1]);
        await using var server = OpenAdminSocket();
        // With DynamicUser, the state directory is below /var/lib/private, which only root may enter.
        var example = Regex.Match(unit, @"sudo env XDG_DATA_HOME=(\S+) flood peers");
        _cli.Set("XDG_DATA_HOME", _cli.Folder + example.Groups[1]);
        Assert.Contains("\"peers\"", await Run("peers", "--json"));
    }

    private AdminSocketServer OpenAdminSocket() =>
        AdminSocketServer.Open(new LocalNodeDescription(_shop.Flood), Assert.Fail)!;
}
