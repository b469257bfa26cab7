using System.Diagnostics;

namespace FloodActors.Tests;

/// <summary>
/// A private PostgreSQL server for one test, on a free loopback port with a temporary data directory.
/// </summary>
public sealed class TemporaryPostgresServer : IDisposable
{
    private static readonly TimeSpan s_startTimeout = TimeSpan.FromMinutes(1);

    private readonly TempFolder _folder = new();
    private readonly int _port = FreePort.Next();
    private Process? _server;

    /// <summary>
    /// The directory of the PostgreSQL binaries, which Debian keeps off PATH, or null if not installed.
    /// </summary>
    public static string? BinDirectory { get; } = (Directory.Exists("/usr/lib/postgresql")
        ? Directory.GetDirectories("/usr/lib/postgresql").Order().Select(version => Path.Combine(version, "bin")) : [])
        .Append(Path.GetDirectoryName(ExternalProgramLocator.Find("initdb")))
        .FirstOrDefault(folder => folder is not null && File.Exists(Path.Combine(folder, "initdb")));

    public string Connection => $"Host=127.0.0.1;Port={_port};Username=shop;Database=postgres";

    private string Data => _folder.PathOf("data");

    public static async Task<TemporaryPostgresServer> Start()
    {
        var server = new TemporaryPostgresServer();
        try
        {
            // PostgreSQL refuses to run as root.
            if (Environment.UserName == "root") await Run("chown", "postgres", server._folder.Path);
            await server.RunAsUser("initdb", "-D", server.Data, "-U", "shop", "-A", "trust", "--no-sync");
            await server.ResumeAsync();
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>Ends the server without a checkpoint, so that it must recover from its write-ahead log.</summary>
    public async Task CrashAsync()
    {
        await RunAsUser("pg_ctl", "stop", "-D", Data, "-m", "immediate");
        await _server!.WaitForExitAsync();
        _server.Dispose();
        _server = null;
    }

    /// <summary>Starts the server with its existing data and port, and waits until it accepts connections.</summary>
    public async Task ResumeAsync()
    {
        // -F disables fsync, which only a crash of the operating system would need.
        _server = StartAsUser("postgres", "-D", Data, "-F", "-p", $"{_port}", "-h", "127.0.0.1", "-k", _folder.Path);
        for (var waited = Stopwatch.StartNew(); !await IsReady(); await Task.Delay(50))
            if (waited.Elapsed > s_startTimeout) throw new TimeoutException("PostgreSQL does not answer.");
    }

    public void Dispose()
    {
        if (_server is not null)
        {
            _server.Kill(entireProcessTree: true);
            _server.WaitForExit();
            _server.Dispose();
        }
        _folder.Dispose();
    }

    private async Task<bool> IsReady()
    {
        using var process = StartAsUser("pg_isready", "-q", "-h", "127.0.0.1", "-p", $"{_port}");
        await process.WaitForExitAsync();
        return process.ExitCode == 0;
    }

    private async Task RunAsUser(string program, params string[] arguments)
    {
        using var process = StartAsUser(program, arguments);
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }

    private Process StartAsUser(string program, params string[] arguments)
    {
        program = Path.Combine(BinDirectory!, program);
        var start = Environment.UserName == "root"
            ? new ProcessStartInfo("runuser", ["-u", "postgres", "--", program, .. arguments])
            : new ProcessStartInfo(program, arguments);
        (start.WorkingDirectory, start.RedirectStandardOutput, start.RedirectStandardError) =
            (_folder.Path, true, true);
        var process = Process.Start(start)!;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private static async Task Run(string program, params string[] arguments)
    {
        using var process = Process.Start(program, arguments);
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }
}
