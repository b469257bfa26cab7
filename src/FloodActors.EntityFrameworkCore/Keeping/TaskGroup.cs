namespace FloodActors.EntityFrameworkCore;

/// <summary>Runs several long-running asynchronous loops concurrently, and stops all of them when one ends.</summary>
internal static class TaskGroup
{
    /// <summary>
    /// Runs the loops until one of them ends, cancels the others, and waits for them. The returned task succeeds or
    /// fails as the first loop to end did. The other loops' exceptions are ignored, because they follow from the
    /// cancellation.
    /// </summary>
    public static async Task RunAsync(Func<CancellationToken, Task>[] loops, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var token = ended.Token;
        var running = Array.ConvertAll(loops, loop => Task.Run(() => loop(token), CancellationToken.None));
        var first = await Task.WhenAny(running).ConfigureAwait(false);
        await Task.WhenAll([ended.CancelAsync(), .. running]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first.ConfigureAwait(false);
    }
}
