using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Saves each recurring job's last and next due times in the outbox's database, whenever all of the job's due runs are
/// complete. Another flood that takes over the outbox's work continues from the saved times. That flood therefore
/// repeats no run from before the save, and starts only the latest of the runs that have become due since.
/// </summary>
internal sealed class RecurringProgressSaver(Flood flood)
{
    private readonly Dictionary<string, JobScheduleDto> _saved = [];

    public static Task<Versioned<JobScheduleDto>> ReadAsync(
        OutboxTable table, string job, CancellationToken cancellation) =>
        table.State.ReadAsync(RowNameOf(job), OutboxStateJson.Default.JobScheduleDto, cancellation);

    public async Task SaveAsync(OutboxTable table, CancellationToken cancellation)
    {
        foreach (var job in await RecurringJobStore.ListAsync(flood).ConfigureAwait(false))
        {
            var (stored, lastRun, _) = await new RecurringJobStore(flood, job).ReadAsync().ConfigureAwait(false);
            if (stored is null || stored.FirstOwed(lastRun) != stored.Next) continue;
            var schedule = stored with { OwedSince = null };
            if (_saved.GetValueOrDefault(job) == schedule) continue;
            var saved = await ReadAsync(table, job, cancellation).ConfigureAwait(false);
            // Never overwrite a saved schedule whose last due time is later than this flood's. This flood's schedule
            // can be out of date if another flood held the outbox's lease for a while, and ran the job during that
            // time.
            if (saved.Value?.Last > schedule.Last || await table.State.TryWriteAsync(
                RowNameOf(job), saved.Version, schedule, OutboxStateJson.Default.JobScheduleDto, cancellation)
                .ConfigureAwait(false) is not null) _saved[job] = schedule;
        }
    }

    /// <summary>
    /// Returns the name of a job's row in the state table. The name includes a hash of the job's name, because a
    /// case-insensitive collation would otherwise give one row to two jobs whose names differ only in case.
    /// </summary>
    private static string RowNameOf(string job) => $"recurring {job} {ConsumerGroupKeyFormat.Hash(null, job)}";
}
