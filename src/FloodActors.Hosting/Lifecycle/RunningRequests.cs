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

    // Each task completes when its request ends, or proves to be a stream.
    private readonly ConcurrentDictionary<object, TaskCompletionSource> _requests = [];
    private readonly bool _detectsStreams;

    /// <param name="listener">The host's listener.</param>
    /// <param name="detectsStreams">If false, no request counts as a stream.</param>
    public RunningRequests(DiagnosticListener listener, bool detectsStreams)
    {
        _detectsStreams = detectsStreams;
        listener.Subscribe(this, name => name.StartsWith(RequestActivity, StringComparison.Ordinal));
    }

    /// <summary>True if a stream is open, and no other request is running.</summary>
    public bool HasOnlyStreams => _requests.Values is { Count: > 0 } all && all.All(one => one.Task.IsCompleted);

    /// <summary>Waits until the deadline for the requests that are running now, except for streams.</summary>
    public async Task WaitAsync(CancellationToken deadline) =>
        await Task.WhenAll(_requests.Values.Select(request => request.Task)).WaitAsync(deadline)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is not { } context) return;
        if (value.Key == $"{RequestActivity}.Start") OnStarted(context);
        else if (value.Key == $"{RequestActivity}.Stop" && _requests.TryRemove(context, out var request))
            request.TrySetResult();
    }

    public void OnCompleted() { }

    public void OnError(Exception error) { } // A DiagnosticListener never calls this method.

    private void OnStarted(object context)
    {
        var request = _requests[context] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_detectsStreams || HttpResponseReader.Of(context) is not { } response) return;
        response.OnStarting(() =>
        {
            if (response.IsStream) request.TrySetResult();
            return Task.CompletedTask;
        });
    }
}
