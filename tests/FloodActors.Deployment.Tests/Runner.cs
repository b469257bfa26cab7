using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Owns the processes of one deployment, waits for its ledger, and writes the failure report.</summary>
internal abstract class Runner(string description) : IAsyncDisposable
{
    private const string BrokenRule = "A rule is broken";

    private readonly List<(long At, string Text)> _timeline = [];
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    protected Ledger Ledger { get; } = new();

    protected string Folder { get; } = Directory.CreateTempSubdirectory("flood-deployment-").FullName;

    protected List<NodeProcess> Processes { get; } = [];

    /// <summary>The ledger accounts for every message that was published before this time.</summary>
    protected long SettledAt { get; private set; }

    protected virtual TimeSpan WaitTimeout => TimeSpan.FromSeconds(75);

    /// <summary>
    /// Returns a report if the deployment fails, and otherwise null. The report starts with its verdict, because CI
    /// retries only a failure that starts with "Timed out" or "Failed to start".
    /// </summary>
    public async Task<string?> RunAsync()
    {
        DeploymentStalledException? stall = null;
        try
        {
            await RunEventsAsync();
        }
        catch (DeploymentStalledException stalled)
        {
            stall = stalled;
        }

        var problems = FindViolations().Select(violation => $"{BrokenRule}: {violation}").ToList();
        if (stall is not null) problems.Add(stall.Message);
        return problems.Count == 0 ? null : string.Join('\n', [.. problems, description, .. DescribeTimeline()]);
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
        await WaitForStepAsync(() => running.Where(run => !run.IsReady).Select(run => $"{run.Name} is not ready."));
        await WaitForStepAsync(() => running.SelectMany(run => run.Subscribers).Where(one => one.SubscribedAt is null)
            .Select(one => $"{one.Subscriber.Name} has not subscribed in {one.Process.Name}."));
        var readyAt = Stopwatch.GetTimestamp();
        await WaitAsync(() => running.All(run => run.HasPublishedAfter(readyAt)), "every node publishes");
        var now = Stopwatch.GetTimestamp();
        await WaitAsync(() => Ledger.FindMissing(publishedBefore: now));
        SettledAt = now;
    }

    /// <summary>
    /// Opens a period in which a group may repeat messages, and waits until the earlier ones are safe from that. A
    /// member's completions precede its later messages, so a further settling shows that every node has them.
    /// </summary>
    protected async Task BeginFailureAsync(Period period)
    {
        Ledger.Failures.Add(period);
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        await SettleAsync();
    }

    protected NodeProcess Current(int node) => Processes.Last(process => process.Run.Node == node);

    protected async Task StopAsync(int node)
    {
        var process = Current(node);
        Note($"Stopping {process.Run.Name}");
        process.RequestStop();
        await WaitAsync(() => process.Exited.IsCompleted, $"{process.Run.Name} has stopped");
    }

    /// <inheritdoc cref="WaitForStepAsync"/>
    protected Task WaitAsync(Func<bool> condition, string expectation) =>
        PollAsync(() => condition() ? [] : [$"{expectation}."], WaitTimeout, "Timed out waiting until ");

    /// <summary>Waits for a step of the scenario, such as a start. A stalled machine can make this time out.</summary>
    protected Task WaitForStepAsync(Func<IEnumerable<string>> findObstacles) =>
        PollAsync(findObstacles, WaitTimeout, "Timed out at a step: ");

    /// <summary>Waits until a rule is satisfied. An obstacle that remains, such as a loss, breaks the rule.</summary>
    protected Task WaitAsync(Func<IEnumerable<string>> findObstacles, TimeSpan? timeout = null) =>
        PollAsync(findObstacles, timeout ?? WaitTimeout, $"{BrokenRule}: ");

    protected void Note(string text) => _timeline.Add((Stopwatch.GetTimestamp(), text));

    /// <summary>A process has failed to start if it ends before it has been ready or has published.</summary>
    private static string DescribeCrash(NodeProcess process) =>
        (process.Run is { ReadyAt: null, Published.IsEmpty: true } ? "Failed to start" : BrokenRule)
        + $": {process.Run.Name} ended with code {process.ExitCode}.";

    private async Task PollAsync(Func<IEnumerable<string>> findObstacles, TimeSpan timeout, string verdict)
    {
        var waiting = Stopwatch.StartNew();
        while (true)
        {
            var isDone = !findObstacles().Any();
            if (Processes.Find(process => process.HasCrashed) is { } crashed)
                throw new DeploymentStalledException(DescribeCrash(crashed));
            if (isDone) return;
            if (waiting.Elapsed > timeout)
                throw new DeploymentStalledException(verdict + string.Join('\n', findObstacles()));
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
