using FloodActors.Together.Groups;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Jobs;

/// <summary>One member's answer to a <see cref="MemberSurvey"/>.</summary>
/// <param name="GroupId">The <see cref="GroupDefinition.Id"/>.</param>
/// <param name="Node">The name of the member's node.</param>
/// <param name="Report">The answer; null if there is none, or if the survey did not need it.</param>
/// <param name="Failure">A phrase that says why the member has not answered.</param>
internal sealed record MemberAnswer(string GroupId, string Node, MemberJobReport? Report, string? Failure = null);

/// <summary>Asks the members of groups about a message, because the log does not show what is running.</summary>
internal static class MemberSurvey
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns an entry for each reachable member of the selected groups.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="id">The message.</param>
    /// <param name="topic">See <see cref="JobQuestion.Topic"/>.</param>
    /// <param name="selects">Selects the groups by their <see cref="GroupDefinition.Id"/>.</param>
    /// <param name="isEnough">
    /// Tells whether the answers so far suffice, so that a slow member delays only the jobs that it may own.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task<List<MemberAnswer>> RunAsync(
        Flood flood, MessageId id, string? topic, Func<string, bool> selects, Func<List<MemberAnswer>, bool> isEnough,
        CancellationToken cancellation)
    {
        var presence = await PresenceService.OfAsync(flood).WaitAsync(cancellation).ConfigureAwait(false);
        var answers = JobResponders.ReportsOf(flood, id, topic)
            .Select(report => new MemberAnswer(IdOf(report), PresenceService.NameOf(flood), report))
            .Where(answer => selects(answer.GroupId)).ToList();
        var unanswered = presence.Present
            .Where(node => node.Address != presence.Address && node.Shares.Any(member => selects(member.Name)))
            .ToList();
        var asking = isEnough(answers) ? [] : unanswered.ToDictionary(AskAsync);
        while (asking.Count > 0 && !isEnough(answers))
        {
            var call = await Task.WhenAny(asking.Keys).ConfigureAwait(false);
            asking.Remove(call, out var node);
            unanswered.Remove(node!);
            var (reports, failure) = await call.ConfigureAwait(false);
            Add(node!, reports ?? [], failure ?? "is stopping");
        }
        foreach (var node in unanswered) Add(node, [], failure: null);
        return answers;

        void Add(NodeAdvertisement node, MemberJobReport?[] reports, string? failure) => answers.AddRange(
            from member in node.Shares
            where selects(member.Name)
            let report = Array.Find(reports, one => one is not null && IdOf(one) == member.Name)
            select new MemberAnswer(member.Name, node.Name, report, report is null ? failure : null));

        // This method is async so that it returns a distinct task for each node. RunAsync uses the tasks as dictionary
        // keys.
        async Task<(MemberJobReport[]? Reports, string? Failure)> AskAsync(NodeAdvertisement node) =>
            !node.ControlsJobs ? (null, "runs an earlier release")
            : await JobResponders.AskAsync(
                flood, node, JobResponders.MembersQuery, new JobQuestion(id.ToString(), topic),
                JobJsonContext.Default.JobQuestion, JobJsonContext.Default.MemberJobReportArray, Timeout, cancellation)
                .ConfigureAwait(false);
    }

    private static string IdOf(MemberJobReport report) => GroupDefinition.IdOf(report.Topic, report.Group);
}
