using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Jobs;

/// <summary>One consumer group member's answer to a <see cref="MemberSurvey"/>.</summary>
/// <param name="GroupId">The <see cref="GroupDefinition.Id"/> of the member's group.</param>
/// <param name="Node">The name of the member's node.</param>
/// <param name="Report">
/// What the member knows about the message; null if the member has failed to answer, or if the survey had enough
/// answers and did not wait for this one.
/// </param>
/// <param name="Failure">A phrase that says why the member has failed to answer; otherwise null.</param>
internal sealed record MemberAnswer(string GroupId, string Node, MemberJobReport? Report, string? Failure = null);

/// <summary>
/// Asks the members of consumer groups about a message, because the log does not show whether a handler is running for
/// that message.
/// </summary>
internal static class MemberSurvey
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns an entry for each reachable member of the selected groups.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="id">The message's id.</param>
    /// <param name="topic">The message's topic; null if it is unknown. See <see cref="JobQuestion.Topic"/>.</param>
    /// <param name="selects">Selects the groups by their <see cref="GroupDefinition.Id"/>.</param>
    /// <param name="isEnough">
    /// Returns whether the answers so far suffice. The survey then stops waiting for the other members, so a slow
    /// member does not delay the lookup of a job that another member has already reported on.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task<List<MemberAnswer>> RunAsync(
        Flood flood, MessageId id, string? topic, Func<string, bool> selects, Func<List<MemberAnswer>, bool> isEnough,
        CancellationToken cancellation)
    {
        var presence = await flood.Services.PresenceAsync().WaitAsync(cancellation).ConfigureAwait(false);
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

        // The tasks are keys of a dictionary, so each node needs a task object of its own.
        async Task<(MemberJobReport[]? Reports, string? Failure)> AskAsync(NodeAdvertisement node) =>
            await JobResponders.AskAsync(
                flood, node, JobResponders.MembersQuery, new JobQuestion(id.ToString(), topic),
                JobJsonContext.Default.JobQuestion, JobJsonContext.Default.MemberJobReportArray, Timeout, cancellation)
                .ConfigureAwait(false);
    }

    private static string IdOf(MemberJobReport report) => GroupDefinition.IdOf(report.Topic, report.Group);
}
