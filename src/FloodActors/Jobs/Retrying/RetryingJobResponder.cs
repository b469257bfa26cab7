using System.Diagnostics;
using System.Text.Json;
using FloodActors.Groups;
using FloodActors.Presence;

namespace FloodActors.Jobs;

/// <summary>Answers a <see cref="RetryingQuestion"/> from the memory of this node's group members.</summary>
internal static class RetryingJobResponder
{
    public const string Query = "$flood.retrying";

    /// <summary>A list has this much of each payload, so that a page fits into one answer.</summary>
    private const int ListedPayloadBytes = 400;

    /// <summary>A page ends after this time, because its search can read every message from the store.</summary>
    private static readonly TimeSpan MaxSearchTime = TimeSpan.FromSeconds(1);

    private static readonly long MaxUnixMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static async Task<RetryingAnswer> AnswerAsync(Flood flood, RetryingQuestion question)
    {
        var members = flood.Services.Members.All
            .Where(one => question.Selects(one.Definition.Topic, one.Definition.Name))
            .Select(one => (Runner: one, Found: one.FindRetrying(question.IncludesRunning))).ToList();
        var all = members.SelectMany(member => member.Found.Items, (member, job) => (member.Runner, Job: job))
            .Where(one => question.Id is null || one.Job.Item.Id.ToString() == question.Id)
            .Select(one => (one.Runner, one.Job, Key: RetryingJob.KeyOf(one.Job, one.Runner.Definition))).ToList();
        var ahead = all.Where(one => string.CompareOrdinal(one.Key, question.After) > 0)
            .OrderBy(one => one.Key, StringComparer.Ordinal);
        var partitions = members.ToDictionary(one => one.Runner.Definition.KeyHash, one => one.Found.Partitions);
        var (jobs, bytes, start) = (new List<RetryingJob>(), 0, Stopwatch.GetTimestamp());
        string? examined = null;
        foreach (var (runner, job, key) in ahead)
        {
            var isFull = jobs.Count >= question.Limit || Stopwatch.GetElapsedTime(start) > MaxSearchTime;
            if (isFull && examined is not null) return new(jobs, all.Count, partitions, examined);
            if (await DescribeAsync(runner, job, key, question).ConfigureAwait(false) is { } match)
            {
                bytes += JsonSerializer.SerializeToUtf8Bytes(match, RetryingJsonContext.Default.RetryingJob).Length;
                if (jobs.Count > 0 && bytes > question.MaxBytes) return new(jobs, all.Count, partitions, examined);
                jobs.Add(match);
            }
            examined = key;
        }
        return new(jobs, all.Count, partitions);
    }

    /// <summary>Returns null if the job does not contain the question's text.</summary>
    private static async Task<RetryingJob?> DescribeAsync(
        GroupRunner runner, RetryingItem job, string key, RetryingQuestion question)
    {
        var (group, message) = (runner.Definition, await runner.PeekAsync(job.Item).ConfigureAwait(false));
        // job.Detail is a fuller version of job.Error that can quote an inner exception's message. Only the list
        // of all unfinished jobs shows that.
        var error = question.IncludesRunning ? job.Detail ?? job.Error : job.Error;
        if (!$"{group.Name}\n{error}".Contains(question.Find, StringComparison.OrdinalIgnoreCase)
            && (message is null || !MessageSearch.MatchesExceptOrigin(message, question.Find))) return null;
        // Half of the answer leaves room for Base64, the headers and the error.
        var maxBytes = question.Id is null ? ListedPayloadBytes : question.MaxBytes / 2;
        return new RetryingJob(
            key, group.Name, group.Topic!, job.Item.Id.ToString(), PresenceService.NameOf(runner.Flood), job.Attempts,
            job.IsPostponed, DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(job.NextTryUnixMs, 0, MaxUnixMs)),
            error,
            message is not { Body: var body } ? null : new MessageExcerpt(
                message.Kind, body[..Math.Min(body.Length, maxBytes)].ToArray(), body.Length,
                message.Headers is { Count: > 0 } headers ? headers : null, message.Trace?.TraceId.ToString()))
        {
            IsRunning = job.IsRunning,
        };
    }
}
