using Akka.Actor;
using Akka.Event;
using FloodActors.Storage;

namespace FloodActors.Actors;

/// <summary>
/// Runs a node's store operations on the thread pool, with at most one write and one read in progress, so that a slow
/// disk does not block the node. Results are sent to the flood's actor as messages.
/// </summary>
internal sealed class StoreWorker(IMessageStore store, IActorRef flood, ILoggingAdapter log)
{
    /// <summary>How long a stopping node waits for a write in progress.</summary>
    internal static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _writes = new(1);
    private readonly Queue<PendingRangeRead> _pendingReads = [];
    private readonly StoreHealthWarnings _warnings = new(store.Name, text => log.Warning("{Text}", text));
    private bool _isReading;
    private volatile bool _isClosing;

    public void Write(WriteBatch writeBatch) => ThreadPool.UnsafeQueueUserWorkItem(
        _ =>
        {
            _writes.Wait();
            try
            {
                var state = store.Write(writeBatch);
                flood.Tell(new StoreCallCompleted(new StoreResponse.Written(state)), ActorRefs.NoSender);
                _warnings.OnWritten(writeBatch.At, state);
            }
            catch (Exception e)
            {
                flood.Tell(new StoreCallCompleted(new StoreResponse.Failed(ReasonOf(e))), ActorRefs.NoSender);
            }
            finally
            {
                _writes.Release();
            }
        }, null);

    public void Read(PendingRangeRead range)
    {
        lock (_pendingReads)
        {
            _pendingReads.Enqueue(range);
            if (_isReading) return;
            _isReading = true;
        }
        ThreadPool.UnsafeQueueUserWorkItem(_ => ReadAll(), null);
    }

    /// <summary>
    /// Writes the final batch and closes the store, so that it is complete when next opened. If a write hangs, the
    /// store is closed when that write returns.
    /// </summary>
    /// <param name="last">The unwritten changes; null if there are none.</param>
    /// <param name="missing">The number of messages not yet in the store.</param>
    public void Close(WriteBatch? last, long missing)
    {
        _isClosing = true;
        lock (_pendingReads) _pendingReads.Clear();
        if (!_writes.Wait(CloseTimeout))
        {
            log.Error(
                "A store write is still running after {Timeout}; the latest messages may not be stored", CloseTimeout);
            _writes.WaitAsync().ContinueWith(
                _ => store.Dispose(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
            return;
        }
        try
        {
            if (last is not null) store.Write(last);
        }
        catch (Exception e)
        {
            log.Error(
                "The store was closed without the last {Messages} messages and {Keys} keyed values: {Reason}", missing,
                last!.Keys.Count,
                ReasonOf(e));
        }
        store.Dispose();
    }

    private void ReadAll()
    {
        while (true)
        {
            PendingRangeRead? range;
            lock (_pendingReads)
            {
                if (!_pendingReads.TryDequeue(out range))
                {
                    _isReading = false;
                    return;
                }
            }
            LogRangePage? page = null;
            try
            {
                page = store.Read(range);
            }
            catch (ObjectDisposedException) when (_isClosing)
            {
                // The node stopped after this read was dequeued, so nothing waits for the result.
                continue;
            }
            catch (Exception e)
            {
                log.Error("Cannot read the log from the store: {Reason}", ReasonOf(e));
            }
            flood.Tell(new StoreCallCompleted(new StoreResponse.Read(range, page)), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Returns the text to log for a store exception. An exception other than <see cref="StoreIOException"/> indicates
    /// a bug, so the text includes its type name.
    /// </summary>
    private static string ReasonOf(Exception e) => e is StoreIOException ? e.Message : $"{e.GetType()}: {e.Message}";
}

/// <summary>Carries the result of a store read or write to the node's actor.</summary>
internal sealed record StoreCallCompleted(StoreResponse Response) : INodeInternalMessage;
