using System.Diagnostics;
using System.Threading.Channels;

namespace FloodActors.Benchmarks.Processes;

/// <summary>Worker processes that read commands from stdin and respond on stdout. Disposing kills them.</summary>
internal sealed class WorkerProcessPool : IAsyncDisposable
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(90);

    private readonly List<(Process Process, Channel<WorkerProcessResponse> Events)> _workers = [];

    private volatile bool _ending;

    public int Count => _workers.Count;

    /// <summary>Killed or suspended workers, which receive no commands.</summary>
    public HashSet<int> Unresponsive { get; } = [];

    public IEnumerable<Process> Processes => _workers.Select(worker => worker.Process);

    /// <summary>
    /// Returns start information for this program with the given arguments and redirected stdin and stdout.
    /// </summary>
    public static ProcessStartInfo StartInfo(params string[] arguments)
    {
        string[] program = Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? [typeof(WorkerProcessPool).Assembly.Location] : [];
        var start = new ProcessStartInfo(Environment.ProcessPath!, [.. program, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        // Disable thread pool spinning, as FloodActors recommends for applications, to reduce idle CPU use.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        return start;
    }

    public void StartWorker()
    {
        var process = Process.Start(StartInfo(NodeWorkerProgram.Verb))!;
        var events = Channel.CreateUnbounded<WorkerProcessResponse>();
        process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is null) events.Writer.TryComplete();
            else if (NodeWorkerProgram.Parse(line.Data) is { } said) events.Writer.TryWrite(said);
            else if (!_ending) BenchmarkOutput.Progress(line.Data);
        };
        process.BeginOutputReadLine();
        _workers.Add((process, events));
    }

    public Task Send(int worker, string line) => _workers[worker].Process.StandardInput.WriteLineAsync(line);

    public async Task<WorkerProcessResponse> Receive(int worker, string expected, TimeSpan? responseTimeout = null)
    {
        using var timeout = new CancellationTokenSource(responseTimeout ?? DefaultTimeout);
        try
        {
            var said = await _workers[worker].Events.Reader.ReadAsync(timeout.Token);
            return said.Event == expected
                ? said
                : throw new InvalidOperationException(
                    $"worker {worker}: {said.Problem ?? said.Event} (expected '{expected}')");
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"worker {worker} did not respond with '{expected}' in time");
        }
        catch (ChannelClosedException)
        {
            throw new InvalidOperationException($"worker {worker} exited before responding with '{expected}'");
        }
    }

    /// <summary>
    /// Sends a command to every worker that is not in <see cref="Unresponsive"/>, then collects the responses.
    /// </summary>
    public async Task<List<WorkerProcessResponse>> SendToAll(Func<int, string> line, string expected)
    {
        var all = Enumerable.Range(0, Count).Where(i => !Unresponsive.Contains(i)).ToArray();
        foreach (var i in all) await Send(i, line(i));
        var answers = new List<WorkerProcessResponse>();
        foreach (var i in all) answers.Add(await Receive(i, expected));
        return answers;
    }

    public async ValueTask DisposeAsync()
    {
        // Suppress Akka's expected warnings about killed peers.
        _ending = true;
        foreach (var (process, _) in _workers)
        {
            if (!process.HasExited) process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }
    }
}
