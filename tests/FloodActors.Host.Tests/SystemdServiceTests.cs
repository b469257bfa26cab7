using System.Net.Sockets;
using System.Text;

namespace FloodActors.Host.Tests;

/// <summary>Tests the node as a systemd service. A Unix socket stands in for systemd.</summary>
[Trait("Tier", "Integration")]
public sealed class SystemdServiceTests
{
    [Fact]
    public async Task Service_manager_is_notified_when_the_node_is_ready_and_when_it_stops()
    {
        using var folder = new TempFolder();
        var path = folder.PathOf("notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(path));
        await using var node = await NodeProcess.StartIn(
            folder.Path, new Dictionary<string, string> { ["NOTIFY_SOCKET"] = path });
        Assert.Equal("READY=1", await NextNotification());
        await node.Type("/quit");
        Assert.Equal("STOPPING=1", await NextNotification());

        async Task<string> NextNotification()
        {
            using var timeout = TestTimeouts.Limit();
            var buffer = new byte[100];
            return Encoding.UTF8.GetString(buffer, 0, await manager.ReceiveAsync(buffer, timeout.Token));
        }
    }

    [LinuxFact]
    public async Task Log_lines_have_a_syslog_priority_prefix_when_standard_error_is_the_systemd_journal()
    {
        using var odd = new TempConfigFile("flood.store.keep-for = \"24:00:00\"");
        var lines = await Log("/dev/fd/2", "--config", odd.Path);
        Assert.All(lines, line => Assert.Matches("^<[3467]>[^<]", line));
        Assert.Contains(lines, line => line.StartsWith("<6>* listening on ", StringComparison.Ordinal));
        Assert.Contains(lines, line => line.StartsWith("<4>", StringComparison.Ordinal) && line.Contains("24:00:00"));

        using var wrong = new TempConfigFile("flood.capacity = none");
        Assert.StartsWith("<3>flood: ", Assert.Single(await Log("/dev/fd/2", "--config", wrong.Path)));
    }

    [LinuxFact]
    public async Task Lines_have_no_priority_prefix_when_standard_error_is_not_the_journal()
    {
        Assert.All(await Log("/dev/fd/1"), line => Assert.StartsWith("* ", line, StringComparison.Ordinal));
    }

    /// <summary>
    /// Runs a node until <c>/quit</c>, with <c>JOURNAL_STREAM</c> set to the given stream as systemd would set it.
    /// </summary>
    private static async Task<string[]> Log(string journal, params string[] arguments)
    {
        var start = CliProcessRunner.Command(arguments);
        start.FileName = "sh";
        string[] first = ["-c", $"JOURNAL_STREAM=$(stat -Lc %d:%i {journal}) exec \"$@\"", "sh", "dotnet"];
        for (var i = 0; i < first.Length; i++) start.ArgumentList.Insert(i, first[i]);
        start.Environment["INVOCATION_ID"] = Guid.NewGuid().ToString("N");
        var (_, _, error) = await CliProcessRunner.RunOf(start, "/quit\n");
        return error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
