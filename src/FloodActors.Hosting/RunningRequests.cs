using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Hosting;

/// <summary>
/// Tracks a web server's requests through the host's <see cref="DiagnosticListener"/>, which needs no reference to
/// ASP.NET Core. The subscription ends when the host disposes the listener.
/// </summary>
internal sealed class RunningRequests : IObserver<KeyValuePair<string, object?>>
{
    private const string RequestActivity = "Microsoft.AspNetCore.Hosting.HttpRequestIn";

    private readonly ConcurrentDictionary<object, TaskCompletionSource> _ended = [];

    public RunningRequests(DiagnosticListener listener) =>
        listener.Subscribe(this, name => name.StartsWith(RequestActivity, StringComparison.Ordinal));

    /// <summary>Waits until the deadline for the requests that are running now, but not for later ones.</summary>
    public async Task WaitAsync(CancellationToken deadline) =>
        await Task.WhenAll(_ended.Values.Select(ended => ended.Task)).WaitAsync(deadline)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is not { } context) return;
        if (value.Key == $"{RequestActivity}.Start")
            _ended.TryAdd(context, new(TaskCreationOptions.RunContinuationsAsynchronously));
        else if (value.Key == $"{RequestActivity}.Stop" && _ended.TryRemove(context, out var ended)) ended.SetResult();
    }

    public void OnCompleted() { }

    public void OnError(Exception error) { } // A DiagnosticListener never calls this method.
}
