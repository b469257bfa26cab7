using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Docs.Tests;

/// <summary>A command of the tutorial, and the lines that it has printed.</summary>
internal sealed class TutorialTerminal : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ChildProcess _process;

    public TutorialTerminal(ProcessStartInfo start) =>
        _process = new ChildProcess(start, _lines.Enqueue, _lines.Enqueue);

    public string Output => string.Join('\n', _lines);

    public int Count(string line) => _lines.Count(printed => printed.Trim() == line);

    public async Task WaitForAsync(string line)
    {
        await Eventually.Holds(() => Count(line) > 0 || _process.HasExited, $"the terminal shows '{line}'");
        Assert.True(Count(line) == 1, $"Expected '{line}' once in:\n{Output}");
    }

    public async Task<bool> SucceedsAsync() =>
        await _process.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout) == 0;

    /// <summary>Stops a host as Ctrl+C does. It sends SIGTERM, because a background job ignores SIGINT.</summary>
    public async Task StopAsync()
    {
        if (!_process.HasExited) await _process.SignalAsync("TERM");
        Assert.True(await SucceedsAsync(), Output);
    }

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public Task KillAsync()
    {
        _process.Kill();
        return _process.WaitForExitAsync();
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
