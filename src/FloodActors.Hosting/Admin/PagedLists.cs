using System.Text.Json;

namespace FloodActors.Hosting.Admin;

/// <summary>Reads one page of a list, and returns the function that writes it into an open JSON object.</summary>
internal delegate Task<Action<Utf8JsonWriter>> PageReader(Flood flood, ListQuery query, CancellationToken cancellation);

/// <summary>The paged lists that the HTTP API and the admin socket both serve.</summary>
internal static class PagedLists
{
    public static IReadOnlyDictionary<string, PageReader> ByName { get; } = new Dictionary<string, PageReader>
    {
        [AdminQueryNames.History] = HistoryView.ReadAsync,
        [AdminQueryNames.Recurring] = RecurringJobView.ReadAsync,
        [AdminQueryNames.RecurringRuns] = RecurringRunView.ReadAsync,
        [AdminQueryNames.Maps] = MapView.ReadMapsAsync,
        [AdminQueryNames.MapValues] = MapView.ReadValuesAsync,
        [AdminQueryNames.Jobs] = JobListView.ReadAsync,
        [AdminQueryNames.Retrying] = JobListView.ReadRetryingAsync,
        [AdminQueryNames.Scheduled] = ScheduledView.ReadAsync,
    };
}
