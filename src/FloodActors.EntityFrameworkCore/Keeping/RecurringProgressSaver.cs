using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Saves a recurring job's schedule, which includes its last and next due times, in the outbox's database whenever no
/// due occurrence is left to run. A flood that takes over continues from the saved times. It therefore runs the latest
/// occurrence that has become due since, and repeats none from before the save.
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
            // Never overwrite a saved schedule whose last occurrence is later. This flood can be out of date if it has
            // lost and regained the outbox's lease, because another flood ran the job in between.
            if (saved.Value?.Last > schedule.Last || await table.State.TryWriteAsync(
                RowNameOf(job), saved.Version, schedule, OutboxStateJson.Default.JobScheduleDto, cancellation)
                .ConfigureAwait(false) is not null) _saved[job] = schedule;
        }
    }

    /// <summary>
    /// The row's name contains a hash, because some collations would treat two jobs as one if their names differ only
    /// in case.
    /// </summary>
    private static string RowNameOf(string job) => $"recurring {job} {ConsumerGroupKeyFormat.Hash(null, job)}";
}
