using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Reads and writes the replicated key-value entries of a recurring job: its schedule, its latest run, and the schedule
/// that an operator has set in place of the one in the code (the override). The entries have no TTL, because they must
/// last from one run to the next, and a job may run only once a year.
/// </summary>
internal sealed class RecurringJobStore(Flood flood, string job)
{
    private const string Prefix = "flood-recurring.";

    private readonly string _hash = ConsumerGroupKeyFormat.Hash(TopicOf(job), job);

    private string[] Keys => field ??=
    [
        ConsumerGroupKeyFormat.JobSchedule(_hash), ConsumerGroupKeyFormat.JobRun(_hash),
        ConsumerGroupKeyFormat.JobOverride(_hash),
    ];

    /// <summary>Returns the topic of a job's occurrences, which also names the task that publishes them.</summary>
    public static string TopicOf(string job) => Prefix + job;

    /// <summary>Returns the names of the flood's recurring jobs, whether or not an instance has them.</summary>
    public static async Task<IEnumerable<string>> ListAsync(Flood flood) =>
        (await flood.Services.Ledger.ReadAsync().ConfigureAwait(false)).All
            .Where(value => ConsumerGroupKeyFormat.IsJobSchedule(value.Key!))
            .Select(value => Parse(value)?.Group).OfType<string>();

    public async Task<(JobScheduleDto? Schedule, JobRunDto? LastRun, JobOverrideDto? Override)> ReadAsync()
    {
        var values = await flood
            .Invoke(node => Array.ConvertAll(Keys, key => node.State.Keys.LatestOf(GroupMessageDto.Topic, key)))
            .ConfigureAwait(false);
        return (Parse(values[0])?.JobSchedule, Parse(values[1])?.JobRun, Parse(values[2])?.JobOverride);
    }

    public Task WriteAsync(JobScheduleDto schedule) =>
        WriteAsync(ConsumerGroupKeyFormat.JobSchedule(_hash), new GroupValueDto(job) { JobSchedule = schedule });

    public Task WriteAsync(JobRunDto run) =>
        WriteAsync(ConsumerGroupKeyFormat.JobRun(_hash), new GroupValueDto(job) { JobRun = run });

    /// <inheritdoc cref="OperatorValueWriter.WriteAsync"/>
    public Task WriteAsync(JobOverrideDto change) => OperatorValueWriter.WriteAsync(
        flood, ConsumerGroupKeyFormat.JobOverride(_hash),
        new GroupValueDto(job) { Topic = TopicOf(job), JobOverride = change }, lifetime: null,
        $"The schedule of '{job}' is changed");

    /// <summary>Removes the job's values, and those that its task has left. Returns false if there are none.</summary>
    public async Task<bool> DeleteAsync()
    {
        var task = ConsumerGroupKeyFormat.Hash(null, TopicOf(job));
        var keys = (await flood.Services.Ledger.ReadAsync().ConfigureAwait(false)).All.Select(value => value.Key!)
            .Where(key => ConsumerGroupKeyFormat.HashIn(key) == task || Keys.Contains(key)).ToList();
        foreach (var key in keys) await GroupValueDto.TopicOf(flood).RemoveAsync(key).OrThrow().ConfigureAwait(false);
        return keys.Count > 0;
    }

    private static GroupValueDto? Parse(FloodMessage? value)
    {
        try
        {
            return value is null ? null : GroupValueDto.Parse(value.Key!, value.Body.Span);
        }
        catch (InvalidDataException)
        {
            // The group's members count and log an invalid value, and then replace it.
            return null;
        }
    }

    private Task<Appended> WriteAsync(string key, GroupValueDto value) =>
        GroupValueDto.TopicOf(flood).AppendAsync(value with { Topic = TopicOf(job) }, key).OrThrow();
}
