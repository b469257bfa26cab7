using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Jobs;

/// <summary>The merged answers of all nodes to a <see cref="RetryingQuestion"/>.</summary>
/// <param name="Jobs">The jobs up to <paramref name="EndKey"/>, in any order.</param>
/// <param name="Total">See <see cref="RetryingAnswer.Total"/>.</param>
/// <param name="EndKey">The key up to which every node has listed its jobs; null if no job follows.</param>
/// <param name="Omissions">A sentence for each group whose jobs may be missing.</param>
internal sealed record RetryingJobs(
    IReadOnlyList<RetryingJob> Jobs, long Total, string? EndKey, IReadOnlyList<string> Omissions);

/// <summary>
/// Collects the jobs that are running or waiting for a retry, by asking every node that has a member of one of the
/// selected groups. The list is built on demand instead of being replicated, so it costs nothing while nobody reads it,
/// and its length has no limit.
/// </summary>
internal static class RetryingJobCollector
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    public static async Task<RetryingJobs> CollectAsync(
        Flood flood, RetryingQuestion question, CancellationToken cancellation)
    {
        var groups = (await flood.GetGroupsAsync(cancellation).ConfigureAwait(false))
            .Where(group => question.Selects(group.Topic, group.Name))
            .ToDictionary(group => GroupDefinition.IdOf(group.Topic, group.Name));
        if (groups.Count == 0) return new([], 0, null, []);
        var presence = await flood.Services.PresenceAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var replies = await Task.WhenAll(presence.Present
            .Where(node => node.Shares.Any(member => groups.ContainsKey(member.Name)))
            .Select(node => AskAsync(flood, presence, node, question, cancellation))).ConfigureAwait(false);
        var answers = replies.Select(reply => reply.Answer).OfType<RetryingAnswer>().ToList();
        var endKey = answers.Select(answer => answer.EndKey).Min(StringComparer.Ordinal);
        // Two members can report a job while its partition moves.
        var jobs = answers.SelectMany(answer => answer.Jobs).DistinctBy(job => (job.Topic, job.Group, job.Id))
            .Where(job => endKey is null || string.CompareOrdinal(job.Key, endKey) <= 0);
        return new RetryingJobs(
            [.. jobs], answers.Sum(answer => (long)answer.Total), endKey,
            [.. groups.Select(group => OmissionOf(group.Key, group.Value, replies)).OfType<string>()]);
    }

    /// <summary>Says why a group's jobs may be missing. Returns null if the answers cover all partitions.</summary>
    private static string? OmissionOf(string id, GroupStatus group, Reply[] replies)
    {
        var hash = ConsumerGroupKeyFormat.Hash(group.Topic, group.Name);
        var members = Array.FindAll(replies, reply => reply.Node.Shares.Any(member => member.Name == id));
        if (members.Sum(reply => (long)(reply.Answer?.Partitions.GetValueOrDefault(hash) ?? 0)) >= PartitionSet.Capacity
            || (members.Length == 0 && group.Lag == 0)) return null;
        var failures = members.Where(reply => reply.Answer is null)
            .Select(reply => $"{reply.Node.Name} {reply.Failure}")
            .DefaultIfEmpty(members.Length == 0
                ? "it has no reachable member" : "its members are rebalancing or still reading their backlog");
        return $"Jobs of the group {group.Name} in {group.Topic} may be missing: {string.Join("; ", failures)}.";
    }

    private static async Task<Reply> AskAsync(
        Flood flood, PresenceService presence, NodeAdvertisement node, RetryingQuestion question,
        CancellationToken cancellation)
    {
        var maxBytes = JobResponders.MaxAnswerBytes(presence, node);
        var (answer, failure) = await JobResponders.AskAsync(
            flood, node, RetryingJobResponder.Query, question with { MaxBytes = maxBytes },
            RetryingJsonContext.Default.RetryingQuestion, RetryingJsonContext.Default.RetryingAnswer, Timeout,
            cancellation).ConfigureAwait(false);
        return answer?.Jobs.Any(job => job is null) == true
            ? new(node, null, "failed to answer (a job is null)") : new(node, answer, failure);
    }

    private sealed record Reply(NodeAdvertisement Node, RetryingAnswer? Answer, string? Failure = null);
}
