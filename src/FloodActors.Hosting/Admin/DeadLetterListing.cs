using System.Globalization;
using FloodActors.Storage;

namespace FloodActors.Hosting.Admin;

/// <summary>The result of a <see cref="DeadLetterSearch"/>, and its JSON form.</summary>
/// <param name="Total">The length of the queue.</param>
/// <param name="Matches">The selected dead letters of all pages.</param>
/// <param name="Causes">The causes of the dead letters that contain the text, largest first.</param>
/// <param name="Page">The dead letters of the requested page.</param>
/// <param name="Next">The cursor of the next page; null after the last one.</param>
/// <param name="Unsearched">The number of dead letters that the search for a text has not reached.</param>
internal sealed record DeadLetterListing(
    int Total, IReadOnlyCollection<DeadLetterSummary> Matches, IReadOnlyList<(string Label, int Count)> Causes,
    IReadOnlyList<(DeadLetterSummary Summary, FloodMessage Message)> Page, string? Next, int Unsearched)
{
    private const int MaxCauses = 100;

    /// <summary>Describes the listing for a client.</summary>
    /// <param name="maxPayloadBytes">The limit beyond which a payload is truncated.</param>
    /// <param name="isForCli">Selects the CLI's form, which has positions and writes times with an offset.</param>
    public DeadLettersJson ToJson(int maxPayloadBytes, bool isForCli = false)
    {
        var causes = Causes.Take(MaxCauses)
            .Select(cause => new DeadLetterCauseJson(DeadLetterGrouping.IdOf(cause.Label), cause.Label, cause.Count));
        return new(
            Total, [.. Page.Select(row => RowOf(row.Summary, row.Message))], Matches.Count, Unsearched, Next,
            [.. causes], Math.Max(0, Causes.Count - MaxCauses));

        DeadLetterJson RowOf(DeadLetterSummary dead, FloodMessage message)
        {
            var (reason, exception) = DeadLetterReason.Split(dead.StoredReason);
            var described = MessageJson.Of(message, maxPayloadBytes);
            return new DeadLetterJson(
                dead.Id.ToString(), reason, exception, dead.Attempts, TimeOf(dead.Since),
                isForCli ? message.Position : null, described, TimeOf(dead.LastFailure),
                DeadLetterGrouping.IdOf(DeadLetterGrouping.LabelOf(dead.StoredReason)), dead.IsRetrying,
                described.TraceId, DeadLetterReason.InnerErrorOf(dead.StoredReason));
        }

        string TimeOf(DateTimeOffset time) => isForCli
            ? time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture)
            : time.ToUniversalTime().ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);
    }
}
