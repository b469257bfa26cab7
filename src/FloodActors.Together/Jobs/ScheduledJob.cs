using System.Text;
using FloodActors.Jobs;
using FloodActors.Keys;

namespace FloodActors.Together.Jobs;

/// <summary>
/// Finds a job among the scheduled messages. A job's id in the schedule is the text form of the message id that the job
/// will have when it is published.
/// </summary>
internal static class ScheduledJob
{
    /// <summary>Returns the status of a job that waits in the schedule; otherwise null.</summary>
    public static async Task<JobStatus?> FindWaitingAsync(Flood flood, MessageId id)
    {
        if (await flood.FindScheduledJobAsync(id).ConfigureAwait(false) is not { } job) return null;
        // Register the job's topic in the catalog now. If the job is cancelled later, its tombstone in the schedule
        // does not name the topic, so FindCancelledAsync can only try each topic that the catalog knows.
        GroupCatalog.Of(flood).DeclareJob(JobTopics.NameIn(job.Topic)!);
        var groups = (await GroupCatalog.Of(flood).GroupsOfAsync(job.Topic).ConfigureAwait(false)).Keys
            .Order(StringComparer.Ordinal).Select(name => new JobGroupStatus(name, JobState.Waiting));
        return new JobStatus { Topic = job.Topic, DueAt = job.DueAt, Groups = [.. groups] };
    }

    /// <summary>Returns a job's topic and its tombstone, if the job was cancelled before its due time.</summary>
    public static async Task<(string Topic, FloodMessage Tombstone)?> FindCancelledAsync(Flood flood, MessageId id)
    {
        var text = Encoding.UTF8.GetBytes(id.ToString());
        var keys = (await GroupCatalog.Of(flood).AllAsync().ConfigureAwait(false))
            .Where(group => group.Topic == JobTopics.Of(group.Group)).Select(job => (
                job.Topic, Header: ScheduleChange.CreateHeader(Encoding.UTF8.GetBytes(job.Topic), text, removes: true)))
            .ToList();
        var (topic, latest) = await flood.Invoke(node => keys
            .Select(key => (key.Topic, node.State.Keys.EntryOf(key.Header)?.Message))
            .FirstOrDefault(one => one.Message is not null)).ConfigureAwait(false);
        return latest is not null && ScheduleChange.IsCancellation(latest) ? (topic, latest) : null;
    }
}
