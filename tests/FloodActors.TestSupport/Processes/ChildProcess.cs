using System.Diagnostics;

namespace FloodActors.Tests;

/// <summary>A process that a test has started. Disposing it kills the process if it is still running.</summary>
public sealed class ChildProcess : IAsyncDisposable
{
    private readonly Process _process;

    /// <summary>Starts a process, and passes each line that it writes to a callback.</summary>
    /// <param name="start">The command.</param>
    /// <param name="onOutput">Receives the lines of standard output.</param>
    /// <param name="onError">Receives the lines of standard error. If null, they go to the test's own.</param>
    public ChildProcess(ProcessStartInfo start, Action<string> onOutput, Action<string>? onError = null)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        start.RedirectStandardError = onError is not null;
        _process = Process.Start(start)!;
        OutputEnded = Task.WhenAll(
            ReadAsync(_process.StandardOutput, onOutput),
            onError is null ? Task.CompletedTask : ReadAsync(_process.StandardError, onError));
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The standard input of the process. Every write is flushed.</summary>
    public StreamWriter Input => _process.StandardInput;

    /// <summary>Completes when the callbacks have received the last line.</summary>
    public Task OutputEnded { get; }

    /// <summary>Sends a Unix signal by name, such as TERM or STOP. Returns false if there is no such process.</summary>
    public static async Task<bool> SignalAsync(int id, string signal) =>
        (await Process.RunAsync("sh", ["-c", $"kill -{signal} {id}"]).ConfigureAwait(false)).ExitCode == 0;

    /// <inheritdoc cref="SignalAsync(int, string)"/>
    public Task<bool> SignalAsync(string signal) => SignalAsync(Id, signal);

    /// <summary>Kills the process, like <c>kill -9</c>, unless it has exited.</summary>
    public void Kill() => _process.Kill();

    /// <summary>Waits for the process to exit and for the rest of its output, and returns the exit code.</summary>
    public async Task<int> WaitForExitAsync(CancellationToken cancellation = default)
    {
        await _process.WaitForExitAsync(cancellation);
        await OutputEnded;
        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        Kill();
        await WaitForExitAsync();
        _process.Dispose();
    }

    private static async Task ReadAsync(StreamReader reader, Action<string> onLine)
    {
        while (await reader.ReadLineAsync() is { } line) onLine(line);
    }
}
