using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Hosting.Jobs;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Implements <see cref="IFloodRecurringJobs"/> for one flood. Resolving a flood starts its node, so this class
/// resolves the flood only when a method is first called, and not when the class is injected.
/// </summary>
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
    /// Parses the cron expression of an override, and throws if Quartz or AWS would interpret it differently from this
    /// library. When a job is registered in code, such an expression only causes a warning in the log. An override is
    /// refused instead, because the user who types it would not see the log.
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
    /// Waits until this node has registered its own recurring jobs and received those of its peers, so that a call just
    /// after startup does not report a job as unknown. That may never happen: the peers may be gone, or a job's
    /// <c>Quorum</c> option may require a majority of nodes that this node cannot reach. The wait therefore has a time
    /// limit, and later calls do not wait again.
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
            while (Flood.Services.Members.Find(GroupDefinition.IdOf(null, topic)) is null
                || (await store.ReadAsync().ConfigureAwait(false)).Schedule is null)
                await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }
}
