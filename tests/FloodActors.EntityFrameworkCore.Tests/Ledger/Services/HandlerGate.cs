namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

internal enum HandlerPoint
{
    BeforeCommit,

    /// <summary>The handler's work is committed, but its group has not recorded the message as finished.</summary>
    AfterCommit,
}

/// <summary>Stops one call of a handler, so that a fault hits a window which is otherwise milliseconds wide.</summary>
internal sealed class HandlerGate
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private HandlerPoint? _point;
    private TaskCompletionSource _reached = new();
    private TaskCompletionSource _released = new();

    /// <summary>Returns true when the next call has reached the point, or false if no call comes.</summary>
    public async Task<bool> TryHoldAsync(HandlerPoint point)
    {
        var reached = NewSignal();
        lock (_lock) (_point, _reached, _released) = (point, reached, NewSignal());
        await Task.WhenAny(reached.Task, Task.Delay(CallTimeout));
        lock (_lock) _point = null;
        return reached.Task.IsCompleted;
    }

    public void Release()
    {
        lock (_lock) _released.SetResult();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task PassAsync(HandlerPoint point)
    {
        lock (_lock)
        {
            if (_point != point) return Task.CompletedTask;
            _point = null;
            _reached.SetResult();
            return _released.Task;
        }
    }

    /// <summary>One call of a handler. Its scope ends after the commit, and before the message is finished.</summary>
    internal sealed class Call(HandlerGate gate) : IAsyncDisposable
    {
        private bool _hasSaved;

        public Task OnSavedAsync()
        {
            _hasSaved = true;
            return gate.PassAsync(HandlerPoint.BeforeCommit);
        }

        public async ValueTask DisposeAsync()
        {
            if (_hasSaved) await gate.PassAsync(HandlerPoint.AfterCommit);
        }
    }
}
