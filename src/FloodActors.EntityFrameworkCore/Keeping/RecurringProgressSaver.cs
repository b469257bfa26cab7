using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Saves a recurring job's schedule in the database whenever all of its due occurrences have finished. A flood that
/// continues from the saved schedule runs the latest occurrence that was due or unfinished, and none that had
/// succeeded.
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
            // Never replace a later schedule. A flood that has regained the lease can be behind the flood that held the
            // lease meanwhile.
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
