using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Store.Tests.Killed;

/// <summary>A node in a separate process that can be killed and restarted.</summary>
internal sealed class KillableNodeProcess(string name, string folder) : IDisposable
{
    /// <summary>The prefix of an output line that reports a durable message.</summary>
    public const string SavedPrefix = "saved ";

    private ChildProcess? _process;

    public string Name => name;

    /// <summary>The messages that the node reported as durable.</summary>
    public ConcurrentQueue<string> Saved { get; } = new();

    /// <summary>
    /// The messages that the node's subscriber has handled, with a marker line for each start of the process.
    /// </summary>
    public string[] Handled => File.Exists(Path.Combine(folder, $"{name}.handled"))
        ? File.ReadAllLines(Path.Combine(folder, $"{name}.handled")) : [];

    /// <summary>Starts or restarts the process.</summary>
    /// <param name="program">The program's assembly.</param>
    /// <param name="arguments">The command-line arguments.</param>
    /// <param name="variables">Environment variables.</param>
    public void Start(string program, string[] arguments, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo("dotnet", [program, .. arguments]);
        foreach (var (variable, value) in variables) start.Environment[variable] = value;
        _process = new ChildProcess(start, OnOutput);
    }

    /// <summary>Kills the process, like <c>kill -9</c>.</summary>
    public async Task Kill()
    {
        _process!.Kill();
        await _process.WaitForExitAsync();
    }

    /// <summary>Makes the node shut down gracefully and waits for its process to exit.</summary>
    public async Task Leave()
    {
        _process!.Input.Close();
        await _process.WaitForExitAsync();
    }

    public void Dispose() => _process?.Kill();

    private void OnOutput(string line)
    {
        if (line.StartsWith(SavedPrefix, StringComparison.Ordinal)) Saved.Enqueue(line[SavedPrefix.Length..]);
        else File.AppendAllLines(Path.Combine(folder, $"{name}.log"), [line]);
    }
}
