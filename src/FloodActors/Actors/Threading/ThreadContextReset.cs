namespace FloodActors.Actors;

/// <summary>
/// Clears ambient state that application code left on a thread: the culture, <see cref="AsyncLocal{T}"/> values and
/// <see cref="System.Diagnostics.Activity.Current"/>. The thread pool does this between work items, but the flood runs
/// unrelated code within one work item.
/// </summary>
internal readonly struct ThreadContextReset
{
    // Null if execution context flow is suppressed, in which case nothing can be restored.
    private readonly ExecutionContext? _before = ExecutionContext.Capture();

    public ThreadContextReset()
    {
    }

    public void Restore()
    {
        if (_before is not null) ExecutionContext.Restore(_before);
    }
}
