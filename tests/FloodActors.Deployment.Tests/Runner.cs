using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Owns the processes of one deployment, waits for its ledger, and writes the failure report.</summary>
internal abstract class Runner(string description) : IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(75);

    private readonly List<(long At, string Text)> _timeline = [];
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    protected Ledger Ledger { get; } = new();

    protected string Folder { get; } = Directory.CreateTempSubdirectory("flood-deployment-").FullName;

    protected List<NodeProcess> Processes { get; } = [];

    /// <summary>The ledger accounts for every message that was published before this time.</summary>
    protected long SettledAt { get; private set; }

    /// <summary>Returns a report if the deployment breaks a rule, and otherwise null.</summary>
    public async Task<string?> RunAsync()
    {
        List<string> problems = [];
        try
        {
            await RunEventsAsync();
        }
        catch (DeploymentStalledException stalled)
        {
            problems.Add(stalled.Message);
        }

        problems.AddRange(FindViolations());
        return problems.Count == 0 ? null : string.Join('\n', [description, .. problems, .. DescribeTimeline()]);
    }

    public virtual async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Processes.Select(process => process.DisposeAsync().AsTask()));
        Directory.Delete(Folder, recursive: true);
    }

    protected abstract Task RunEventsAsync();

    protected virtual IEnumerable<string> FindViolations() => Ledger.FindViolations();

    /// <summary>
    /// Waits until every running node is ready and publishing, and the ledger accounts for all messages up to then.
    /// </summary>
    protected async Task SettleAsync()
    {
        var running = Ledger.Runs.FindAll(run => run.ExitedAt is null);
        await WaitAsync(() => running.Where(run => !run.IsReady).Select(run => $"{run.Name} is not ready."));
        await WaitAsync(() => running.SelectMany(run => run.Subscribers).Where(one => one.SubscribedAt is null)
            .Select(one => $"{one.Subscriber.Name} has not subscribed in {one.Process.Name}."));
        var readyAt = Stopwatch.GetTimestamp();
        await WaitAsync(() => running.All(run => run.HasPublishedAfter(readyAt)), "every node publishes");
        var now = Stopwatch.GetTimestamp();
        await WaitAsync(() => Ledger.FindMissing(publishedBefore: now));
        SettledAt = now;
    }

    protected NodeProcess Current(int node) => Processes.Last(process => process.Run.Node == node);

    protected async Task StopAsync(int node)
    {
        var process = Current(node);
        Note($"Stopping {process.Run.Name}");
        process.RequestStop();
        await WaitAsync(() => process.Exited.IsCompleted, $"{process.Run.Name} has stopped");
    }

    protected Task WaitAsync(Func<bool> condition, string expectation) =>
        WaitAsync(() => condition() ? [] : [$"Timed out waiting until {expectation}."]);

    protected void Note(string text) => _timeline.Add((Stopwatch.GetTimestamp(), text));

    protected async Task WaitAsync(Func<IEnumerable<string>> findObstacles, TimeSpan? timeout = null)
    {
        var waiting = Stopwatch.StartNew();
        while (true)
        {
            var isDone = !findObstacles().Any();
            if (Processes.Find(process => process.HasCrashed) is { } crashed)
                throw new DeploymentStalledException($"{crashed.Run.Name} ended with code {crashed.ExitCode}.");
            if (isDone) return;
            if (waiting.Elapsed > (timeout ?? s_timeout))
                throw new DeploymentStalledException(string.Join('\n', findObstacles()));
            // The ledger grows while the checker waits, so the checker consults it less and less often.
            await Task.Delay(TimeSpan.FromMilliseconds(50) + (waiting.Elapsed / 20));
        }
    }

    private IEnumerable<string> DescribeTimeline() => Processes.Select(process => process.Run)
        .SelectMany(run => run.Log.Where(line => !line.Text.StartsWith("   at ", StringComparison.Ordinal)).Take(50)
            .Select(line => (line.At, Text: $"  {run.Name}: {line.Text}")))
        .Concat(_timeline).OrderBy(line => line.At)
        .Select(line => $"{Stopwatch.GetElapsedTime(_startedAt, line.At).TotalSeconds,6:F1} s  {line.Text}");

    private sealed class DeploymentStalledException(string message) : Exception(message);
}
