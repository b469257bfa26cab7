using System.Text.Json;
using FloodActors.Hosting.Recurring;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// The changes that the HTTP API and the CLI share. Each is named by its route below <c>/api</c>. The admin socket does
/// not offer them, because applications enable it on the promise that it is read-only.
/// </summary>
internal static class OperatorActions
{
    public const string Pause = "groups/pause", Resume = "groups/resume", Cancel = "scheduled/cancel";
    public const string Trigger = "recurring/trigger", CancelJob = "jobs/cancel", RetryJob = "jobs/retry";

    /// <summary>The fields that each action accepts.</summary>
    public static IReadOnlyDictionary<string, string[]> Fields { get; } = new Dictionary<string, string[]>
    {
        [Pause] = ["group", "topic", "duration"], [Resume] = ["group", "topic"], [Cancel] = ["topic", "id"],
        [Trigger] = ["job"], [CancelJob] = ["id", "group"], [RetryJob] = ["id", "group"],
    };

    public static string UsageOf(string action) =>
        $"Send application/json: an object with the strings \"{string.Join("\", \"", Fields[action])}\".";

    /// <summary>
    /// Runs the named action, such as <see cref="Pause"/>. The request is a JSON object with that action's
    /// <see cref="Fields"/>. The result is a record of <see cref="AdminJson"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The request is invalid.</exception>
    /// <exception cref="KeyNotFoundException">The group or recurring job is unknown.</exception>
    public static async Task<object> RunAsync(Flood flood, string action, ReadOnlyMemory<byte> request)
    {
        var fields = Parse(action, request.Span);
        if (action == Cancel)
        {
            var wasWaiting = await CancelAsync(flood, Required("topic"), Required("id")).ConfigureAwait(false);
            return new CancelledJson(wasWaiting);
        }
        if (action == Trigger)
        {
            var run = await RecurringJobCommands.TriggerAsync(flood, Required("job"), default).ConfigureAwait(false);
            return new TriggeredJson(AdminJson.Time(run.DueAt), run.Id.ToString());
        }
        if (action is CancelJob or RetryJob)
        {
            var (id, name) = (ListQuery.ParseId(Required("id")), fields.GetValueOrDefault("group"));
            var jobs = new FloodJobClient(flood);
            var command = action == CancelJob ? jobs.CancelAsync(id, name) : jobs.RetryNowAsync(id, name);
            return Describe(await command.ConfigureAwait(false));
        }
        var (group, topic) = (Required("group"), fields.GetValueOrDefault("topic"));
        TimeSpan? duration = fields.GetValueOrDefault("duration") is not { } text ? null : TryParseDuration(text)
            ?? throw new ArgumentException("\"duration\" must be positive and have a unit, as in \"30m\" or \"2h\".");
        var result = action == Pause
            ? await flood.PauseGroupAsync(group, duration, topic).ConfigureAwait(false)
            : await flood.ResumeGroupAsync(group, topic).ConfigureAwait(false);
        return new PauseResultJson(GroupsJson.Of(result.Groups).Groups, Unsupported: [], result.UnconfirmedMembers);

        string Required(string name) => fields.GetValueOrDefault(name) is { Length: > 0 } value
            ? value : throw new ArgumentException($"\"{name}\" is missing. {UsageOf(action)}");
    }

    /// <summary>Parses a positive duration. A number without a unit is ambiguous, and thus invalid.</summary>
    public static TimeSpan? TryParseDuration(string text)
    {
        try
        {
            return !LenientHoconValues.IsBare(LenientHoconValues.Plain(text))
                && LenientHoconValues.Duration(text) is { Ticks: > 0 } duration ? duration : null;
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>
    /// Converts the result of cancelling or retrying a job to JSON, without the errors of the job's failed attempts. An
    /// error's text could reveal the message's content, and a dashboard can be configured to allow these commands while
    /// it forbids reading messages.
    /// </summary>
    private static JobCommandJson Describe(JobCommandResult result)
    {
        var hasFailed = result.Outcome is JobCommandOutcome.NotFound or JobCommandOutcome.Unchanged;
        return new(
            result.Outcome, result.Description, result.Status?.Group, result.Status?.State, result.UnconfirmedMembers,
            hasFailed ? result.Description : null);
    }

    /// <summary>
    /// Cancels a scheduled message, and returns false if there is none. A node without a store, such as the CLI's,
    /// refuses cancellations until it has received a schedule, so it first checks that the message is scheduled.
    /// </summary>
    private static async Task<bool> CancelAsync(Flood flood, string topic, string id) =>
        (flood.Settings.StorePath.Length > 0
            || (await flood.Services.Schedule.ListAsync(topic, id).ConfigureAwait(false)).Count > 0)
        && await flood.CancelScheduledAsync(topic, id).ConfigureAwait(false);

    /// <summary>Rejects unknown fields, because a misspelt duration or topic would widen a pause.</summary>
    private static Dictionary<string, string?> Parse(string action, ReadOnlySpan<byte> request)
    {
        try
        {
            var body = JsonElement.Parse(request, new() { AllowDuplicateProperties = false });
            return body.EnumerateObject().ToDictionary(
                field => Fields[action].Contains(field.Name) ? field.Name : throw new ArgumentException(
                    $"The field \"{TerminalSanitizer.Of(field.Name)}\" is unknown. {UsageOf(action)}"),
                field => field.Value.GetString());
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ArgumentException($"The body is invalid. {UsageOf(action)}", e);
        }
    }
}
