using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>One run of <see cref="ShopProgram"/> in a child process, and its output.</summary>
internal sealed class ShopProcess : IAsyncDisposable
{
    private readonly ChildProcess _process;

    public ShopProcess(string[] arguments) => _process = new ChildProcess(
        new ProcessStartInfo("dotnet", [typeof(ShopProgram).Assembly.Location, .. arguments]), OnLine, OnLine);

    public ConcurrentQueue<(string Kind, Sale Sale, long Timestamp)> Reports { get; } = [];

    /// <summary>The lines that report no sale.</summary>
    public ConcurrentQueue<string> Log { get; } = [];

    public int CountLogged(string text) => Log.Count(line => line.Contains(text, StringComparison.Ordinal));

    public void Send(string line) => _process.Input.WriteLine(line);

    public Task KillAsync()
    {
        _process.Kill();
        return _process.WaitForExitAsync();
    }

    public async Task StopAsync()
    {
        _process.Input.Close();
        Assert.Equal(0, await _process.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout));
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private void OnLine(string line)
    {
        if (line.Split(' ') is ["sale", var kind, var writer, var number, var timestamp])
            Reports.Enqueue((kind, new Sale(writer, int.Parse(number)), long.Parse(timestamp)));
        else
            Log.Enqueue(line);
    }
}
