using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>Controls one run of a node in a <see cref="Worker"/>, and passes its output to the ledger.</summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Worker _worker;
    private readonly bool _isReusable;
    private readonly TaskCompletionSource _killRequested = new();

    /// <summary>Runs <see cref="OrderApplication"/>.</summary>
    public NodeProcess(NodeRun run, NodeIdentity identity, bool limitMemory)
        : this(run, JsonSerializer.Serialize(identity), limitMemory)
    {
    }

    /// <summary>Runs <see cref="AgedApplication"/>.</summary>
    public NodeProcess(NodeRun run, AgedNodeOptions options)
        : this(run, $"{nameof(AgedApplication)} {JsonSerializer.Serialize(options)}", limitMemory: false)
    {
    }

    /// <summary>Runs <see cref="JobApplication"/>.</summary>
    public NodeProcess(NodeRun run, JobNodeOptions options)
        : this(run, $"{nameof(JobApplication)} {JsonSerializer.Serialize(options)}", limitMemory: false)
    {
    }

    /// <summary>Runs a command in a new process.</summary>
    public NodeProcess(NodeRun run, string[] command, string folder)
    {
        Run = run;
        _worker = new Worker(command, folder, Record);
        Exited = AwaitExitAsync();
    }

    private NodeProcess(NodeRun run, string firstLine, bool limitMemory)
    {
        (Run, _isReusable) = (run, Worker.IsReused);
        _worker = Worker.Rent(Record, limitMemory);
        Send(firstLine);
        Exited = AwaitExitAsync();
    }

    public NodeRun Run { get; }

    /// <summary>Completes when the application has ended and all its output is recorded.</summary>
    public Task Exited { get; }

    public int ExitCode { get; private set; }

    public bool HasCrashed => Exited.IsCompleted && Run.Kill is null && ExitCode != 0;

    public void Send(string line) => _worker.Process.Input.WriteLine(line);

    public void RequestBurst(int megabytes) => _worker.Process.Input.WriteLine(megabytes);

    /// <summary>Makes the node report to <see cref="NodeRun.LinkedPeers"/> once it has a link with a peer.</summary>
    public void RequestLinkReport(string peer) => _worker.Process.Input.WriteLine($"{Program.AwaitLink} {peer}");

    public void RequestStop() => _worker.Process.Input.WriteLine(Program.Stop);

    public async Task SignalAsync(string signal) => Assert.True(await _worker.Process.SignalAsync(signal));

    public Task KillAsync()
    {
        _killRequested.TrySetResult();
        return Exited;
    }

    public async ValueTask DisposeAsync()
    {
        if (_isReusable && !Exited.IsCompleted)
        {
            RequestStop();
            await Task.WhenAny(Exited, Task.Delay(TimeSpan.FromSeconds(10)));
        }
        await KillAsync();
    }

    private void Record(string line)
    {
        if (line == Program.Idle) _idle.SetResult();
        else Run.Record(line);
    }

    /// <summary>Decides the worker's fate in one place, so that no kill can hit a worker's next node.</summary>
    private async Task AwaitExitAsync()
    {
        if (await Task.WhenAny(_idle.Task, _killRequested.Task, _worker.ExitCode) == _idle.Task)
        {
            _worker.Return();
        }
        else
        {
            _worker.Process.Kill();
            ExitCode = await _worker.ExitCode;
            await _worker.Process.DisposeAsync();
        }
        Run.RecordExit(Stopwatch.GetTimestamp());
    }
}
