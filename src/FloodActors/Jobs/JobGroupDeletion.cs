namespace FloodActors.Jobs;

/// <summary>
/// Lets a node without a store delete the group of a job. The deletion ends the group's jobs one by one, so that it
/// cannot end a later job, and only a node with a store knows them.
/// </summary>
internal static class JobGroupDeletion
{
    public const string Query = "$flood.delete-job-group";

    /// <summary>Long enough for a store to end the largest backlog.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static async Task<DeletionAnswer> AnswerAsync(Flood flood, DeletionQuestion question) =>
        new(await flood.DeleteGroupAsync(JobTopics.Of(question.Job), question.Job).ConfigureAwait(false));

    /// <exception cref="InvalidOperationException">No node with a store has carried out the deletion.</exception>
    public static async Task<bool> ForwardAsync(Flood flood, string job)
    {
        var values = await flood.Services.Ledger.ReadAsync().ConfigureAwait(false);
        if (!values.Progress.ContainsKey((JobTopics.Of(job), job))) return false;
        var failures = new List<string>();
        foreach (var node in await JobResponders.FindStoresAsync(flood, default).ConfigureAwait(false))
        {
            var (answer, failure) = await JobResponders.AskAsync(
                flood, node, Query, new DeletionQuestion(job), JobJsonContext.Default.DeletionQuestion,
                JobJsonContext.Default.DeletionAnswer, Timeout, default).ConfigureAwait(false);
            if (answer is not null) return answer.IsDeleted;
            failures.Add($" {node.Name} {failure}.");
        }
        throw new InvalidOperationException(UntrustedTextSanitizer.EscapeMessage(
            $"The group '{job}' is not deleted, because no node with a store has ended its jobs. Start such a node "
            + $"with the current release, and try again.{string.Concat(failures)}"));
    }
}
