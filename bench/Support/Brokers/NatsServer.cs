using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Benchmarks.Support.Brokers;

/// <summary>Runs the locally installed nats-server on a free port. Disposing kills the server.</summary>
public sealed class NatsServer : IBroker
{
    private const string Synced = "jetstream { sync_interval: always }";

    private readonly DirectoryInfo _folder;

    private NatsServer(Process process, DirectoryInfo folder, string url) =>
        (Process, _folder, Url) = (process, folder, url);

    public Process Process { get; }

    public string Url { get; }

    /// <summary>Returns the path of nats-server, or null if it is not installed.</summary>
    public static string? Program() => ThirdPartySoftware.Find("nats-server");

    public static ThirdPartySoftware Describe()
    {
        var peer = ThirdPartySoftware.Of("nats-server", Program(), "--version");
        return Version.TryParse(peer.Version, out var version) && version < new Version(2, 10)
            ? peer with { Remark = ", an old release; current releases may be faster" }
            : peer;
    }

    /// <summary>Returns whether the installed server supports fsync before each acknowledgement.</summary>
    public static async Task<bool> CanSync()
    {
        if (Program() is not { } program) return false;
        var settings = Path.GetTempFileName();
        await File.WriteAllTextAsync(settings, Synced);
        var test = await Process.RunAndCaptureTextAsync(program, ["-t", "-c", settings]);
        File.Delete(settings);
        return test.ExitStatus.ExitCode == 0;
    }

    /// <param name="store">The JetStream storage folder, or null to disable JetStream.</param>
    /// <param name="isSynced">Whether the server syncs to disk before it acknowledges a message.</param>
    /// <exception cref="TimeoutException">The server did not report its port in time.</exception>
    public static async Task<NatsServer> Start(DirectoryInfo? store = null, bool isSynced = false)
    {
        var folder = Directory.CreateTempSubdirectory("nats-");
        var start = new ProcessStartInfo(
            Program() ?? throw new InvalidOperationException("nats-server is not installed"),
            ["-a", "127.0.0.1", "-p", "-1", "--ports_file_dir", folder.FullName, "-l", "/dev/null"]);
        if (store is not null)
            foreach (var argument in new[] { "-js", "-sd", store.FullName }) start.ArgumentList.Add(argument);
        if (isSynced)
        {
            var settings = Path.Combine(folder.FullName, "settings");
            await File.WriteAllTextAsync(settings, Synced);
            start.ArgumentList.Add("-c");
            start.ArgumentList.Add(settings);
        }
        var process = Process.Start(start)!;
        for (var i = 0; i < 100; i++)
        {
            if (Url(folder) is { } url) return new NatsServer(process, folder, url);
            await Task.Delay(100);
        }
        process.Kill();
        throw new TimeoutException("nats-server did not start listening within 10 s");

        static string? Url(DirectoryInfo folder)
        {
            // The file may be incomplete while the server is still writing it.
            var text = folder.EnumerateFiles("*.ports").Select(file => File.ReadAllText(file.FullName))
                .FirstOrDefault();
            if (text is null || !text.TrimEnd().EndsWith('}')) return null;
            using var ports = JsonDocument.Parse(text);
            return ports.RootElement.GetProperty("nats")[0].GetString();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Process.KillAndDisposeAsync();
        _folder.Delete(recursive: true);
    }
}
