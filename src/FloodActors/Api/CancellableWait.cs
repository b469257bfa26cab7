namespace FloodActors;

/// <summary>
/// Adds a cancellation token to a call that cannot be interrupted. A token that has already fired prevents the call; a
/// token that fires later ends only the wait.
/// </summary>
internal static class CancellableWait
{
    public static Task Run(Func<Task> call, CancellationToken cancellation) =>
        cancellation.IsCancellationRequested ? Task.FromCanceled(cancellation) : call().WaitAsync(cancellation);

    public static Task<T> Run<T>(Func<Task<T>> call, CancellationToken cancellation) =>
        cancellation.IsCancellationRequested ? Task.FromCanceled<T>(cancellation) : call().WaitAsync(cancellation);
}
