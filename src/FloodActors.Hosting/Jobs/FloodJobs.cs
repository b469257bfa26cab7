using System.Transactions;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Jobs;

/// <summary>
/// Implements <see cref="IFloodJobs"/> for one flood and one service scope. Resolving a flood starts its node, so this
/// class resolves the flood only when a method is first called, and not when the class is injected.
/// </summary>
/// <param name="scope">The caller's service scope, from which the publish filters are resolved.</param>
/// <param name="floodName">The name of the flood.</param>
internal sealed class FloodJobs(IServiceProvider scope, string floodName) : IFloodJobs
{
    private readonly JobCatalog _catalog = scope.GetRequiredService<JobCatalog>();

    private Flood Flood => field ??= _catalog.FloodOf(floodName);

    public async Task<MessageId> EnqueueAsync<TJob>(TJob job, CancellationToken cancellation = default)
    {
        ThrowIfInTransaction();
        var registration = _catalog.Find(job, Flood);
        var append = await registration.EncodeAsync(scope, Flood, job!, cancellation).ConfigureAwait(false);
        return await JobAppender.AppendAsync(Flood, registration.Topic, append, cancellation).ConfigureAwait(false);
    }

    public async Task<MessageId> ScheduleAsync<TJob>(
        TJob job, DateTimeOffset dueAt, CancellationToken cancellation = default)
    {
        ThrowIfInTransaction();
        var registration = _catalog.Find(job, Flood);
        var append = await registration.EncodeAsync(scope, Flood, job!, cancellation).ConfigureAwait(false);
        var (id, change) = await Flood.Services.Schedule.IssueJobAsync(registration.Topic, append, dueAt)
            .WaitAsync(cancellation).ConfigureAwait(false);
        await Flood.Services.Schedule.ApplyAsync(registration.Topic, change, required: null, cancellation)
            .ConfigureAwait(false);
        return id;
    }

    public Task<JobStatus> GetStatusAsync(MessageId id, CancellationToken cancellation = default) =>
        new FloodJobClient(Flood).GetStatusAsync(id, cancellation);

    public Task<JobCommandResult> CancelAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new FloodJobClient(Flood).CancelAsync(id, group, cancellation);

    public Task<JobCommandResult> RetryNowAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new FloodJobClient(Flood).RetryNowAsync(id, group, cancellation);

    private static bool HasAmbientTransaction()
    {
        try
        {
            return Transaction.Current is not null;
        }
        catch (InvalidOperationException)
        {
            // The scope is complete, but its transaction commits only when the scope is disposed.
            return true;
        }
    }

    private void ThrowIfInTransaction()
    {
        var place = scope.GetService<IHandlerInbox>()?.IsInStep == true ? "the work of RunOnceAsync"
            : HasAmbientTransaction() ? "a TransactionScope" : null;
        if (place is not null)
            throw new InvalidOperationException(
                $"IFloodJobs was called inside {place}, so the job would run even if that transaction rolled back. "
                + $"Use IFloodJobOutbox, which saves the job in the transaction, or enqueue after {place} has ended.");
    }
}
