using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Groups;
using FloodActors.Jobs;

namespace FloodActors.Hosting;

/// <summary>The message that the handler of a recurring job receives.</summary>
/// <param name="Job">The name of the job.</param>
/// <param name="DueAt">
/// The time for which the run was scheduled, in UTC. It is the same for every attempt, however late. For a run that was
/// triggered on demand, it is the time at which the run was triggered.
/// </param>
public sealed record JobOccurrence(
    [property: JsonPropertyName("job")] string Job, [property: JsonPropertyName("dueAt")] DateTimeOffset DueAt)
{
    /// <summary>
    /// Returns the topic of a job. Its codec ignores the application's JSON options, because every instance of every
    /// release must write the same bytes for one occurrence. The message id is a hash of those bytes.
    /// </summary>
    internal static FloodTopic<JobOccurrence> TopicOf(Flood flood, string job) =>
        flood.Topic(RecurringJobStore.TopicOf(job), JobOccurrenceJson.Default.JobOccurrence);

    /// <summary>
    /// Decodes a message of a recurring job's topic. Returns null if the message is not an occurrence.
    /// </summary>
    internal static JobOccurrence? TryRead(FloodMessage message)
    {
        try
        {
            return JsonSerializer.Deserialize(message.Body.Span, JobOccurrenceJson.Default.JobOccurrence);
        }
        catch (JsonException)
        {
            // The error need not be reported here. The job's consumer group reports it when it tries to decode the same
            // message for the handler.
            return null;
        }
    }

    /// <summary>Publishes the occurrence, unless the node has it. Waits for a disk, and briefly for a copy.</summary>
    /// <exception cref="FloodRejectedException">The node has rejected the message.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the message.</exception>
    internal async Task<Appended> PublishAsync(Flood flood, CancellationToken cancellation)
    {
        var topic = TopicOf(flood, Job);
        var until = flood.Settings.StorePath.Length == 0 ? (DurabilityLevel?)null
            : await flood.Invoke(node => node.DueMessageDurability).ConfigureAwait(false);
        var result = await AppendAsync(until).ConfigureAwait(false);
        if (until is not null)
            await StoreConfirmation.EnsureAsync(result, AppendAsync, topic.Name, isPeerEnough: true)
                .ConfigureAwait(false);
        return result;

        Task<Appended> AppendAsync(DurabilityLevel? level) =>
            topic.AppendAsync(this, new AppendOptions { Idempotent = true, Until = level }, cancellation).OrThrow();
    }
}

[JsonSerializable(typeof(JobOccurrence))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class JobOccurrenceJson : JsonSerializerContext;
