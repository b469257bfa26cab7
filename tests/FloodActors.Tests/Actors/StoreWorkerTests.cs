using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Storage;

namespace FloodActors.Tests.Actors;

public sealed class StoreWorkerTests
{
    [Theory, InlineData(true, 0), InlineData(false, 1)]
    public async Task Read_from_a_disposed_store_is_an_error_only_if_the_node_is_running(bool isStopping, int errors)
    {
        using var store = new BlockingStore();
        var log = new AkkaLogCollector();
        var worker = new StoreWorker(store, ActorRefs.Nobody, log);
        worker.Read(new PendingRangeRead(0, 1, (_, _) => { }));
        await Eventually.Holds(() => store.Reads == 1, "the read has begun");

        if (isStopping) worker.Close(last: null, missing: 0);
        else store.Dispose();

        // Reads run one at a time, so the second read begins only after the first has been handled.
        worker.Read(new PendingRangeRead(1, 2, (_, _) => { }));
        await Eventually.Holds(() => store.Reads == 2, "the first read has ended");
        Assert.Equal(errors, log.Events.Count);
    }

    /// <summary>A store whose first read blocks until the store is disposed, and then fails.</summary>
    private sealed class BlockingStore : IMessageStore
    {
        private readonly TaskCompletionSource _disposed = new();
        private int _reads;

        public int Reads => Volatile.Read(ref _reads);

        public string Name => "test";

        public LogRangePage Read(LogRangeQuery query)
        {
            if (Interlocked.Increment(ref _reads) > 1) return null!;
            _disposed.Task.Wait();
            throw new ObjectDisposedException(Name);
        }

        public void Dispose() => _disposed.TrySetResult();

        public RecoveredState Load() => throw new NotSupportedException();

        public StoreExtentAndSize Write(WriteBatch writeBatch) => throw new NotSupportedException();

        public void CopyTo(string path) => throw new NotSupportedException();

        public IReadOnlyList<string> Check() => throw new NotSupportedException();
    }
}
