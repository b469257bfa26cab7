using System.ComponentModel;
using System.Diagnostics;

namespace FloodActors.Tests;

/// <summary>A <c>redis-server</c> child process on a free loopback port, without persistence.</summary>
public sealed class RedisServer : IAsyncDisposable
{
    private readonly Process _process;

    private RedisServer(Process process, int port) => (_process, Port) = (process, port);

    public int Port { get; }

    /// <summary>The configuration of a StackExchange.Redis client, with timeouts for a loaded machine.</summary>
    public string ConnectionString => $"127.0.0.1:{Port},connectTimeout=60000,syncTimeout=60000";

    public int ProcessId => _process.Id;

    /// <summary>Starts the server, and completes when it accepts connections.</summary>
    public static async Task<RedisServer> StartAsync()
    {
        var port = FreePort.Next();
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var server = new RedisServer(Launch(port), port);
        server._process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is null) ready.TrySetException(new Win32Exception("redis-server exited during its start."));
            else if (line.Data.Contains("Ready to accept", StringComparison.OrdinalIgnoreCase)) ready.TrySetResult();
        };
        server._process.BeginOutputReadLine();
        try
        {
            await ready.Task.WaitAsync(TimeSpan.FromSeconds(30));
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private static Process Launch(int port)
    {
        string[] arguments = ["--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--appendonly", "no"];
        try
        {
            return Process.Start(new ProcessStartInfo("redis-server", arguments) { RedirectStandardOutput = true })!;
        }
        catch (Win32Exception e)
        {
            throw new Win32Exception("redis-server did not start. Install it, for example with apt.", e);
        }
    }
}
