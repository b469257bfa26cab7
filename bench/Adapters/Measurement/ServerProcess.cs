using System.Text.Json;
using AdapterBenchmarks.Servers;

namespace AdapterBenchmarks.Measurement;

/// <summary>A child process that runs <see cref="ServerCommandLoop"/>.</summary>
internal sealed class ServerProcess(ServerSettings settings) : IAsyncDisposable
{
    private readonly WorkerProcess _worker = new(
        $"{settings.Contestant.Name} {settings.Role}",
        WorkerProcess.StartInfo(["server", JsonSerializer.Serialize(settings)]));

    public ServerSettings Settings => settings;

    public int ProcessId => _worker.Process.Id;

    public Task WaitUntilStartedAsync() => _worker.ReadAsync("start");

    public async Task<double[]> ExecuteAsync(ServerCommand command, int argument = 0) =>
        JsonSerializer.Deserialize<double[]>(await _worker.AskAsync($"{command} {argument}"))!;

    public ValueTask DisposeAsync() => _worker.DisposeAsync();
}
