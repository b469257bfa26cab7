using FloodActors.Hosting.Jobs;
using FloodActors.Jobs;
using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Recurring;

/// <summary>The recurring jobs of one flood. The flood is resolved at the first call.</summary>
internal sealed class FloodRecurringJobs(IServiceProvider root, string floodName) : IFloodRecurringJobs
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private volatile bool _hasAwaitedStart;

    private Flood Flood => field ??= root.GetRequiredService<JobCatalog>().FloodOf(floodName);

    public async Task<IReadOnlyList<RecurringJobInfo>> ListAsync(CancellationToken cancellation = default)
    {
        await AwaitStartAsync(cancellation).ConfigureAwait(false);
        var jobs = await RecurringJobStatus.ListAsync(Flood, cancellation).ConfigureAwait(false);
        return [.. jobs.Select(RecurringJobInfo.Of).OrderBy(job => job.Name, StringComparer.Ordinal)];
    }

    public async Task<MessageId> TriggerAsync(string name, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        await AwaitStartAsync(cancellation).ConfigureAwait(false);
        return (await RecurringJobCommands.TriggerAsync(Flood, name, cancellation).ConfigureAwait(false)).Id;
    }

    public Task<RecurringJobInfo> OverrideAsync(
        string name, string cron, string? timeZone = null, CancellationToken cancellation = default) =>
        ChangeAsync(name, job => Parse(name, cron, timeZone ?? job.Registered.TimeZone), cancellation);

    public Task<RecurringJobInfo> TurnOffAsync(string name, CancellationToken cancellation = default) =>
        OverrideAsync(name, JobDefinitionDto.Manual, timeZone: null, cancellation);

    public Task<RecurringJobInfo> RemoveOverrideAsync(string name, CancellationToken cancellation = default) =>
        ChangeAsync(name, _ => null, cancellation);

    /// <summary>
    /// Parses an override's expression, and refuses one that Quartz or AWS would read differently. An expression in the
    /// code only logs a warning for that, but the user who types an override would not see the log.
    /// </summary>
    private static JobDefinitionDto Parse(string name, string cron, string timeZone)
    {
        var expression = ZonedCronExpression.Parse(name, cron, timeZone);
        return expression.Ambiguity is not { } reading ? expression.Definition
            : throw new ArgumentException($"The cron expression '{cron}' {reading}", nameof(cron));
    }

    private async Task<RecurringJobInfo> ChangeAsync(
        string name, Func<RecurringJobStatus, JobDefinitionDto?> scheduleOf, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        await AwaitStartAsync(cancellation).ConfigureAwait(false);
        var job = await RecurringJobStatus.FindAsync(Flood, name, cancellation).ConfigureAwait(false);
        return RecurringJobInfo.Of(
            await RecurringJobCommands.OverrideAsync(Flood, job, scheduleOf(job), cancellation).ConfigureAwait(false));
    }

    /// <summary>
    /// Waits until a node that has just started has registered its own jobs and received its peers' jobs. That may
    /// never happen, because the peers may be gone, or this node may not reach a majority of a job's <c>Quorum</c>
    /// nodes. The wait therefore has a time limit, and is not repeated once it has ended.
    /// </summary>
    private async Task AwaitStartAsync(CancellationToken cancellation)
    {
        if (_hasAwaitedStart) return;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(StartTimeout);
        await WhenStartedAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        _hasAwaitedStart = true;
    }

    private async Task WhenStartedAsync(CancellationToken cancellation)
    {
        await Flood.WaitForInitialSyncAsync("a command for a recurring job", cancellation).ConfigureAwait(false);
        foreach (var job in root.GetServices<OccurrencePublisher>().Where(job => job.FloodName == floodName))
        {
            var (store, topic) = (new RecurringJobStore(Flood, job.Name), RecurringJobStore.TopicOf(job.Name));
            while (GroupRegistry.Find(Flood, GroupDefinition.IdOf(null, topic)) is null
                || (await store.ReadAsync().ConfigureAwait(false)).Schedule is null)
                await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }
}
