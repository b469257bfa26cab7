using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>What the recorder has put into a store and a database, and how it has configured the shop.</summary>
internal sealed record Recording
{
    private static readonly JsonSerializerOptions s_json = new(JsonSerializerDefaults.Web)
    {
        WriteIndented = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Whether the process was killed instead of stopped.</summary>
    public bool IsKilled { get; init; }

    public bool HasSequenceIds { get; init; }

    public bool HasOutbox { get; init; }

    public bool HasInbox { get; init; }

    /// <summary>Whether the outbox kept its rows until their work was finished, and the store was then lost.</summary>
    public bool KeepsRows { get; init; }

    /// <summary>The messages that have no subscriber, in their order.</summary>
    public List<RecordedMessage> Messages { get; init; } = [];

    /// <summary>The values of the map <c>prices</c> at <see cref="ReopenedAt"/>.</summary>
    public Dictionary<string, Price> Prices { get; init; } = [];

    /// <summary>The messages of the groups, jobs and durable subscriptions, in their order.</summary>
    public List<RecordedWork> Work { get; init; } = [];

    public List<RecordedRecurringJob> RecurringJobs { get; init; } = [];

    /// <summary>A time that passes while the shop is down.</summary>
    [JsonIgnore]
    public DateTimeOffset WhileDown => StartedAt.AddHours(1);

    /// <summary>The time that the test's clock shows when the shop starts again.</summary>
    [JsonIgnore]
    public DateTimeOffset ReopenedAt => StartedAt.AddHours(2);

    /// <summary>A time after the restart, which the test reaches by advancing its clock.</summary>
    [JsonIgnore]
    public DateTimeOffset Later => StartedAt.AddHours(3);

    public static Recording Read(string path) => JsonSerializer.Deserialize<Recording>(File.ReadAllText(path), s_json)!;

    public void Write(string path) => File.WriteAllText(path, $"{JsonSerializer.Serialize(this, s_json)}\n");
}

/// <summary>The value is the result of <c>ToString</c>, or the hexadecimal digits of bytes.</summary>
internal sealed record RecordedMessage(
    string Topic, string Value, string Id, Dictionary<string, string>? Headers = null);

/// <summary>A message for a handler, identified by the <see cref="IWork.Name"/> of its value.</summary>
internal sealed record RecordedWork(string Topic, string Name, WorkState State)
{
    /// <summary>The message's id; null if the call that published the message returns none.</summary>
    public string? Id { get; init; }

    public Dictionary<string, string>? Headers { get; init; }

    public string? OrderingKey { get; init; }

    /// <summary>The failed attempts, if the build stores their number.</summary>
    public int? Failures { get; init; }

    /// <summary>Whether the message's step has committed with its inbox receipt.</summary>
    public bool HasReceipt { get; init; }
}

internal enum WorkState
{
    Finished = 1,
    Cancelled,
    Discarded,

    /// <summary>Waiting, interrupted, briefly postponed, due, in the outbox, or a dead letter to be retried.</summary>
    Unfinished,
    DeadLettered,
    Paused,

    /// <summary>Postponed for decades.</summary>
    Postponed,

    /// <summary>Scheduled for <see cref="Recording.Later"/>.</summary>
    Scheduled,
}

/// <summary>A job that is due once a year, according to its override if it has one.</summary>
internal sealed record RecordedRecurringJob(string Name, string Cron, DateTimeOffset DueAt)
{
    public string? Override { get; init; }

    public bool HasRun { get; init; }
}
