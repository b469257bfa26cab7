using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the jobs that are running or are waiting for another attempt, across all consumer groups.</summary>
internal static class JobListView
{
    /// <summary>A preview needs a topic, because JSON without one counts as invalid unless it is canonical.</summary>
    private static readonly byte[] AnyTopicHeader = MessageHeader.Create(default, TopicCodecAndKey.Of("any", "any"));

    /// <summary>Lists the running jobs, oldest first, and then those that wait for another attempt.</summary>
    public static Task<JobsJson> ReadAsync(Flood flood, ListQuery query, CancellationToken cancellation) =>
        ReadAsync(flood, query, includesRunning: true, cancellation);

    /// <summary>Lists only the jobs that wait for another attempt.</summary>
    public static async Task<RetryingJobsJson> ReadRetryingAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var page = await ReadAsync(flood, query, includesRunning: false, cancellation).ConfigureAwait(false);
        var rows = page.Jobs.Select(job => new RetryingJson(
            job.Group, job.Topic, job.Id, job.Node, job.Attempts, job.Postponed, job.Error, job.NextAttemptAt,
            job.Message));
        return new([.. rows], page.Total, page.Next, page.Incomplete);
    }

    private static async Task<JobsJson> ReadAsync(
        Flood flood, ListQuery query, bool includesRunning, CancellationToken cancellation)
    {
        var question = new RetryingQuestion(
            query.Limit, query.Find, query.After, query.Topic, query["group"], query.MessageId?.ToString())
        {
            IncludesRunning = includesRunning,
        };
        var found = await RetryingJobCollector.CollectAsync(flood, question, cancellation).ConfigureAwait(false);
        var (jobs, next) = query.PageOf(found.Jobs, job => job.Key);
        var rows = jobs.ConvertAll(job => new JobJson(
            job.Group, job.Topic, job.Id, job.IsRunning ? JobState.Running : JobState.Retrying, job.Node, job.Attempts,
            job.IsPostponed, job.Error, AdminJson.Time(job.IsRunning ? job.NextTry : null),
            AdminJson.Time(job.IsRunning ? null : job.NextTry),
            job.Message is { } message ? ContentOf(flood, message) : null));
        next ??= found.EndKey is { } key ? ListQuery.CursorOf(key) : null;
        return new(rows, found.Total, next, [.. found.Omissions]);
    }

    private static ContentJson ContentOf(Flood flood, MessageExcerpt message)
    {
        var isWhole = message.Body.Length >= message.Size;
        // A limit below the excerpt's length makes it a truncated payload, which is not parsed.
        var maxBytes = isWhole ? int.MaxValue : Math.Max(0, message.Body.Length - 1);
        var described = MessageJson.Of(flood.Preview(message.Kind, AnyTopicHeader, message.Body), maxBytes);
        return ContentJson.Of(described) with
        {
            Size = isWhole ? null : message.Size, Headers = message.Headers, TraceId = message.TraceId,
        };
    }
}
