using System.Text;
using FloodActors.Keys;

namespace FloodActors.Jobs;

/// <summary>
/// Finds a job in the schedule, which holds the messages that wait to be published at a due time. Each entry of the
/// schedule has a text id. For a job, that text is the message id that the job will have once it is published.
/// </summary>
internal static class ScheduledJob
{
    /// <summary>Returns the status of a job that waits in the schedule; otherwise null.</summary>
    public static async Task<JobStatus?> FindWaitingAsync(Flood flood, MessageId id)
    {
        if (await flood.Services.Schedule.FindJobAsync(id).ConfigureAwait(false) is not { } job) return null;
        // Add the job's topic to the ledger, this node's list of known consumer groups and their topics. If the job
        // is cancelled later, only a tombstone remains, under a key that is made of the topic and the id.
        // FindCancelledAsync is given only the id, so it finds the tombstone by trying each job topic in that list.
        flood.Services.Ledger.DeclareJob(JobTopics.NameIn(job.Topic)!);
        var groups = (await flood.Services.Ledger.GroupsOfAsync(job.Topic).ConfigureAwait(false)).Keys
            .Order(StringComparer.Ordinal).Select(name => new JobGroupStatus(name, JobState.Waiting));
        return new JobStatus { Topic = job.Topic, DueAt = job.DueAt, Groups = [.. groups] };
    }

    /// <summary>
    /// If a job was cancelled before its due time, returns the job's topic and the tombstone that has replaced the
    /// job's entry in the schedule. Otherwise returns null.
    /// </summary>
    public static async Task<(string Topic, FloodMessage Tombstone)?> FindCancelledAsync(Flood flood, MessageId id)
    {
        var text = Encoding.UTF8.GetBytes(id.ToString());
        var keys = (await flood.Services.Ledger.AllAsync().ConfigureAwait(false))
            .Where(group => group.Topic == JobTopics.Of(group.Group)).Select(job => (
                job.Topic, Header: ScheduleChange.CreateHeader(Encoding.UTF8.GetBytes(job.Topic), text, removes: true)))
            .ToList();
        var (topic, latest) = await flood.Invoke(node => keys
            .Select(key => (key.Topic, node.State.Keys.EntryOf(key.Header)?.Message))
            .FirstOrDefault(one => one.Message is not null)).ConfigureAwait(false);
        return latest is not null && ScheduleChange.IsCancellation(latest) ? (topic, latest) : null;
    }
}
