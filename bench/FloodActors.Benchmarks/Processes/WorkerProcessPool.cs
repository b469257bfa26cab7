using System.Diagnostics;

namespace FloodActors.Benchmarks.Processes;

/// <summary>Worker processes that read commands from stdin and respond on stdout. Disposing kills them.</summary>
internal sealed class WorkerProcessPool : IAsyncDisposable
{
    private readonly List<WorkerProcess> _workers = [];

    public int Count => _workers.Count;

    /// <summary>Killed or suspended workers, which receive no commands.</summary>
    public HashSet<int> Unresponsive { get; } = [];

    public IEnumerable<Process> Processes => _workers.Select(worker => worker.Process);

    public void StartWorker() => _workers.Add(new WorkerProcess(
        $"worker {Count}", WorkerProcess.StartInfo([NodeWorkerProgram.Verb]), NodeWorkerProgram.IsResponse));

    public Task Send(int worker, string line) => _workers[worker].SendAsync(line);

    public async Task<WorkerProcessResponse> Receive(int worker, string expected)
    {
        var response = NodeWorkerProgram.Parse(await _workers[worker].ReadAsync(expected));
        return response.Event == expected
            ? response
            : throw new InvalidOperationException(
                $"worker {worker}: {response.Problem ?? response.Event} (expected '{expected}')");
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

    public async ValueTask DisposeAsync() => await WorkerProcess.DisposeAllAsync(_workers);
}
