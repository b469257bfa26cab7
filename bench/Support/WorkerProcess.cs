using System.Diagnostics;
using System.Reflection;
using System.Threading.Channels;

namespace FloodActors.Benchmarks.Support;

/// <summary>
/// Another process of the running benchmark program, which reads commands from stdin and replies on stdout, one line
/// at a time. Disposing kills the process.
/// </summary>
public sealed class WorkerProcess : IAsyncDisposable
{
    private readonly Channel<string> _replies = Channel.CreateUnbounded<string>();
    private readonly string _name;

    /// <param name="name">The name of the worker in error messages.</param>
    /// <param name="start">The result of <see cref="StartInfo"/>.</param>
    /// <param name="isReply">Selects the replies, if the worker also logs to stdout. Other lines go to stderr.</param>
    public WorkerProcess(string name, ProcessStartInfo start, Predicate<string>? isReply = null)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        (_name, Process) = (name, Process.Start(start)!);
        Process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is null) _replies.Writer.TryComplete();
            else if (isReply is null || isReply(line.Data)) _replies.Writer.TryWrite(line.Data);
            else BenchmarkOutput.Progress(line.Data);
        };
        Process.BeginOutputReadLine();
    }

    public Process Process { get; }

    public TimeSpan ReplyTimeout { get; init; } = TimeSpan.FromSeconds(90);

    /// <summary>Describes a start of this program with other arguments.</summary>
    /// <param name="arguments">The worker's command line.</param>
    /// <param name="allowsSpinning">
    /// Whether the thread pool spins, as it does by default. Spinning takes CPU time from the other workers.
    /// </param>
    public static ProcessStartInfo StartInfo(string[] arguments, bool allowsSpinning = false)
    {
        string[] program = Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? [Assembly.GetEntryAssembly()!.Location] : [];
        var start = new ProcessStartInfo(Environment.ProcessPath!, [.. program, .. arguments]);
        if (!allowsSpinning) start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        return start;
    }

    /// <summary>Kills all workers before it waits for any, so that none logs the loss of another.</summary>
    public static async Task DisposeAllAsync(IReadOnlyCollection<WorkerProcess> workers)
    {
        foreach (var worker in workers) worker.Process.Kill();
        foreach (var worker in workers) await worker.DisposeAsync();
    }

    public Task SendAsync(string command) => Process.StandardInput.WriteLineAsync(command);

    /// <summary>Sends a command, and returns its reply.</summary>
    public async Task<string> AskAsync(string command, CancellationToken cancellation = default)
    {
        await SendAsync(command);
        return await ReadAsync(command, cancellation);
    }

    /// <summary>Returns the next reply. An error message names the <paramref name="operation"/>.</summary>
    /// <exception cref="IOException">The worker has exited.</exception>
    /// <exception cref="TimeoutException">No reply arrived within <see cref="ReplyTimeout"/>.</exception>
    public async Task<string> ReadAsync(string operation, CancellationToken cancellation = default)
    {
        try
        {
            return await _replies.Reader.ReadAsync(cancellation).AsTask().WaitAsync(ReplyTimeout, cancellation);
        }
        catch (ChannelClosedException)
        {
            throw new IOException($"The process '{_name}' exited during '{operation}'.");
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"The process '{_name}' did not complete '{operation}' within {ReplyTimeout}.");
        }
    }

    /// <summary>Returns the remaining replies, until the worker exits.</summary>
    public IAsyncEnumerable<string> ReadAllAsync() => _replies.Reader.ReadAllAsync();

    /// <summary>Closes the worker's stdin, and waits until it has shut down gracefully.</summary>
    public Task StopAsync(CancellationToken cancellation = default)
    {
        Process.StandardInput.Close();
        return Process.WaitForExitAsync(cancellation).WaitAsync(ReplyTimeout, cancellation);
    }

    public ValueTask DisposeAsync() => Process.KillAndDisposeAsync();
}
