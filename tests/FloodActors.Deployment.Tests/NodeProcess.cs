using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>Runs <see cref="OrderApplication"/> in a child process, and passes its output to the ledger.</summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly Process _process;

    public NodeProcess(NodeIdentity identity, string folder, bool limitMemory)
    {
        Run = new NodeRun(identity.Node, identity.RunName);
        var application = typeof(OrderApplication).Assembly.Location;
        var start = new ProcessStartInfo("dotnet", [application, JsonSerializer.Serialize(identity)])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Many short-lived processes share few cores, so they do not spin, recompile or remap compiled code.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = $"{600_000:X}";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        // This is the heap limit that .NET sets in a container with 256 MiB.
        if (limitMemory) start.Environment["DOTNET_GCHeapHardLimit"] = $"{192 << 20:X}";
        _process = Process.Start(start)!;
        Exited = Task.WhenAll(
            ReadAsync(_process.StandardOutput), ReadAsync(_process.StandardError), _process.WaitForExitAsync());
    }

    public NodeRun Run { get; }

    /// <summary>Completes when the process has ended and all its output is recorded.</summary>
    public Task Exited { get; }

    public bool HasCrashed => Exited.IsCompleted && Run.Kill is null && _process.ExitCode != 0;

    public void RequestBurst(int megabytes) => _process.StandardInput.WriteLine(megabytes);

    public void RequestStop() => _process.StandardInput.Close();

    public async Task SignalAsync(string signal)
    {
        using var kill = Process.Start("sh", ["-c", $"kill -{signal} {_process.Id}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    public Task KillAsync()
    {
        _process.Kill();
        return Exited;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    private async Task ReadAsync(StreamReader output)
    {
        while (await output.ReadLineAsync().ConfigureAwait(false) is { } line) Run.Record(line);
    }
}
