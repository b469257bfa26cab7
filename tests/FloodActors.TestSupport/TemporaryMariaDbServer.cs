using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Tests;

/// <summary>A private MariaDB server, on a free loopback port with a temporary data directory.</summary>
/// <param name="options">Further command-line options of the server.</param>
public sealed class TemporaryMariaDbServer(params string[] options) : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly int _port = FreePort.Next();
    private readonly ConcurrentQueue<string> _log = [];
    private ChildProcess? _server;

    public string Connection => $"Server=127.0.0.1;Port={_port};User=root;SslMode=Disabled";

    public async Task StartAsync()
    {
        string[] shared =
        [
            "--no-defaults", $"--datadir={_folder.PathOf("data")}", $"--user={Environment.UserName}",
            "--innodb-log-file-size=16M",
        ];
        await using (var install = Run(
            "mariadb-install-db", [.. shared, "--auth-root-authentication-method=normal", "--skip-test-db"]))
            Assert.True(await install.WaitForExitAsync() == 0, string.Join('\n', _log));
        _log.Clear();
        _server = Run("mariadbd",
        [
            .. shared, $"--socket={_folder.PathOf("socket")}", "--bind-address=127.0.0.1", $"--port={_port}",
            "--innodb-flush-log-at-trx-commit=2", "--character-set-server=utf8mb4", .. options,
        ]);
        await Eventually.Holds(
            () => _server.HasExited || _log.Any(line => line.Contains("ready for connections")), "MariaDB starts");
        Assert.False(_server.HasExited, string.Join('\n', _log));
    }

    public async ValueTask DisposeAsync()
    {
        using var folder = _folder;
        if (_server is not null) await _server.DisposeAsync();
    }

    private ChildProcess Run(string program, string[] arguments)
    {
        var path = ExternalProgramLocator.Find(program)
            ?? throw new FileNotFoundException($"This test runs '{program}': install it (Debian: mariadb-server).");
        return new ChildProcess(new ProcessStartInfo(path, arguments), _log.Enqueue, _log.Enqueue);
    }
}
