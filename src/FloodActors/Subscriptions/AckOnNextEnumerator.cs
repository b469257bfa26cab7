using System.Runtime.CompilerServices;

namespace FloodActors.Subscriptions;

/// <summary>
/// Passes messages one at a time to an <c>await foreach</c> loop. A message is acknowledged when the loop requests the
/// next message.
/// </summary>
internal sealed class AckOnNextEnumerator<T>
{
    private readonly SemaphoreSlim _itemAvailable = new(0);
    private readonly TaskCompletionSource _loopEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private T _item = default!;
    private TaskCompletionSource _handled = new();

    /// <summary>
    /// Passes an item to the <c>await foreach</c> loop, and completes when the loop acknowledges the item by requesting
    /// the next one. A subscription that is stopping waits only briefly, because the loop may never ask again.
    /// </summary>
    public async Task DeliverAsync(T item)
    {
        var stopping = HandlerCall.Current!.Stopping;
        var handled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (_item, _handled) = (item, handled);
        _itemAvailable.Release();
        if (await Task.WhenAny(handled.Task, stopping).ConfigureAwait(false) == handled.Task) return;
        await Task.WhenAny(handled.Task, _loopEnded.Task, Task.Delay(HandlerInvoker.CancellationGrace))
            .ConfigureAwait(false);
        if (!handled.Task.IsCompleted)
            throw new OperationCanceledException("The reader did not ask for another message.");
    }

    /// <summary>Enumerates the items until the flood ends.</summary>
    public async IAsyncEnumerable<T> ReadAsync(
        Task ended, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        try
        {
            while (true)
            {
                var next = _itemAvailable.WaitAsync(cancellation);
                if (await Task.WhenAny(next, ended).ConfigureAwait(false) != next) yield break;
                await next.ConfigureAwait(false);
                yield return _item;
                _handled.TrySetResult();
            }
        }
        finally
        {
            _loopEnded.TrySetResult();
        }
    }
}
