using FloodActors.Benchmarks.Support.Brokers;

namespace FloodActors.Benchmarks.Stores;

/// <summary>A message store under test.</summary>
/// <param name="Name">The name shown in tables.</param>
/// <param name="Guarantee">The durability guarantee of an acknowledged message.</param>
internal sealed record StoreKind(string Name, string Guarantee)
{
    public static StoreKind Flood { get; } =
        new("flood", "the message is synced to this node's disk and survives a power failure");

    public static StoreKind JetStream { get; } = new(
        "JetStream",
        "the message is in the page cache, and is synced within two minutes");

    public static StoreKind JetStreamSynced { get; } =
        new("JetStream, sync_interval: always",
            "the message is synced to the server's disk and survives a power failure");

    public static IReadOnlyList<StoreKind> All { get; } = [Flood, JetStream, JetStreamSynced];
}

/// <summary>A fresh store, with its server if it needs one. Disposing deletes its files.</summary>
internal sealed class TemporaryStoreUnderTest : IAsyncDisposable
{
    private readonly DirectoryInfo _folder;
    private readonly NatsServer? _server;

    private TemporaryStoreUnderTest(
        StoreKind contender, DirectoryInfo folder, NatsServer? server, IDurableMessageLog log) =>
        (StoreKind, _folder, _server, Log) = (contender, folder, server, log);

    public StoreKind StoreKind { get; }

    public IDurableMessageLog Log { get; }

    public string Folder => _folder.FullName;

    /// <summary>The CPU seconds used by this process and the server.</summary>
    public double Cpu
    {
        get
        {
            _server?.Process.Refresh();
            return Environment.CpuUsage.TotalTime.TotalSeconds
                + (_server?.Process.TotalProcessorTime.TotalSeconds ?? 0);
        }
    }

    public static async Task<TemporaryStoreUnderTest> Open(StoreKind contender, string under)
    {
        var folder = Directory.CreateDirectory(Path.Combine(under, $"flood-store-{Guid.NewGuid():N}"));
        if (contender == StoreKind.Flood)
        {
            var log = new FloodDurableLog(folder.FullName, "publisher");
            await log.AwaitMessages();
            return new TemporaryStoreUnderTest(contender, folder, null, log);
        }
        var server = await NatsServer.Start(folder, isSynced: contender == StoreKind.JetStreamSynced);
        return new TemporaryStoreUnderTest(contender, folder, server, await JetStreamDurableLog.Open(server.Url));
    }

    public async ValueTask DisposeAsync()
    {
        await Log.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}
