using System.Collections.Concurrent;
using System.Diagnostics;

namespace Guides;

/// <summary>Runs <see cref="GuideProgram"/> in a child process.</summary>
internal sealed class HostedAppProcess : IAsyncDisposable
{
    private readonly ChildProcess _process;
    private readonly ConcurrentQueue<string> _output = new();

    private HostedAppProcess(ProcessStartInfo start) => _process = new(start, _output.Enqueue, _output.Enqueue);

    /// <summary>The combined stdout and stderr so far.</summary>
    public string Output => string.Concat(_output.Select(line => $"{line}\n"));

    /// <summary>Starts the program on a free loopback port.</summary>
    public static HostedAppProcess Start(params string[] settings) =>
        StartWith(["--Host=127.0.0.1", "--Port=0", .. settings]);

    /// <summary>Starts <see cref="ChatProgram"/> and keeps its stdin open.</summary>
    public static HostedAppProcess StartChat(string peer) => StartWith([ChatProgram.Name, "0", peer]);

    /// <summary>Starts the program that the first argument names.</summary>
    public static HostedAppProcess StartWith(params string[] arguments) =>
        new(new ProcessStartInfo("dotnet", [typeof(GuideProgram).Assembly.Location, .. arguments]));

    /// <summary>Sends SIGTERM, as a container runtime does, and waits for the process to exit.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> Terminate()
    {
        await _process.SignalAsync("TERM");
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        return await _process.WaitForExitAsync(limit.Token);
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
