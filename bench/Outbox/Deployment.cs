using System.Globalization;
using System.Text.Json;
using FloodActors.Benchmarks.Support.Brokers;
using Npgsql;

namespace Outbox;

/// <summary>The database, broker and replicas of one case. Disposing kills them and deletes their files.</summary>
internal sealed class Deployment(string system, CancellationToken deadline) : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("outbox-");
    private readonly PostgresServer _postgres = new();
    private readonly List<WorkerProcess> _replicas = [];
    private NatsServer? _broker;

    public SharedMemoryDeliveryTracker Tracker => field ??= new(_folder.FullName);

    /// <summary>The highest peak of any replica, which is an upper bound for the one that relays.</summary>
    public double PeakMiB => _replicas.Max(replica => replica.Process.PeakMiB());

    /// <summary>The CPU time that all replicas have used so far.</summary>
    public double CpuMs => _replicas.Sum(replica => ProcessCpuClock.ReadMicroseconds(replica.Process.Id)) / 1e3;

    /// <summary>Starts the servers, writes a backlog, and launches the replicas without starting their hosts.</summary>
    public async Task PrepareAsync(int backlog)
    {
        await _postgres.StartAsync(deadline);
        if (IOutboxSystem.All[system] is CapSystem)
        {
            _broker = await NatsServer.Start(_folder);
            await CapJetStreamTransport.CreateStreamAsync(_broker.Url);
        }
        var settings = new ReplicaSettings(
            system, 0, _folder.FullName, _postgres.Connection, _broker?.Url, FreePortFinder.Free(Replica.Count));
        // A separate process writes the backlog, so that its memory does not count.
        await using (var writer = Launch(settings)) await writer.AskAsync($"fill {backlog}", deadline);
        if (backlog > 0 || IOutboxSystem.All[system] is FloodSystem { HasReminders: true })
        {
            await QueryAsync("VACUUM ANALYZE");
            await QueryAsync("CHECKPOINT");
        }
        for (var i = 0; i < Replica.Count; i++) _replicas.Add(Launch(settings with { Index = i }));
    }

    /// <summary>Runs a command on a replica, and returns the count in its reply.</summary>
    public async Task<int> AskAsync(int replica, string command) => int.Parse(
        (await _replicas[replica].AskAsync(command, deadline))[Replica.Reply.Length..], CultureInfo.InvariantCulture);

    public Task<int[]> AskAllAsync(string command) =>
        Task.WhenAll(_replicas.Select((_, replica) => AskAsync(replica, command)));

    public async Task StartAsync()
    {
        // Wolverine's first replica creates the tables.
        if (IOutboxSystem.All[system] is WolverineSystem)
            for (var i = 0; i < Replica.Count; i++) await AskAsync(i, "start");
        else await AskAllAsync("start");
    }

    /// <summary>Computes an SQL aggregate over the rows that have not been relayed.</summary>
    public async Task<long?> WaitingAsync(string aggregate) =>
        await QueryAsync($"SELECT {aggregate}::bigint FROM {IOutboxSystem.All[system].WaitingRows}") as long?;

    public async Task<object?> QueryAsync(string sql)
    {
        await using var connection = new NpgsqlConnection(_postgres.Connection);
        await connection.OpenAsync(deadline);
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync(deadline);
    }

    /// <summary>Waits between two polls, and fails if a replica has exited.</summary>
    public Task PauseAsync() => _replicas.Any(replica => replica.Process.HasExited)
        ? throw new IOException("A replica has exited.")
        : Task.Delay(50, deadline);

    public async Task WhenHandledAsync(long count)
    {
        while (Tracker.Handled < count) await PauseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await WorkerProcess.DisposeAllAsync(_replicas);
        if (_broker is not null) await _broker.DisposeAsync();
        NpgsqlConnection.ClearAllPools();
        await _postgres.DisposeAsync();
        Tracker.Dispose();
        _folder.Delete(recursive: true);
    }

    private static WorkerProcess Launch(ReplicaSettings settings)
    {
        var start = WorkerProcess.StartInfo(["replica", JsonSerializer.Serialize(settings)]);
        return new(settings.Name, start, line => line.StartsWith(Replica.Reply, StringComparison.Ordinal))
        {
            ReplyTimeout = Timeout.InfiniteTimeSpan,
        };
    }
}
