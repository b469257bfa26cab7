using static FloodActors.Hosting.Admin.QueryLane;
using static FloodActors.Hosting.Admin.Reveals;

namespace FloodActors.Hosting.Admin;

/// <summary>The table of all queries, which the admin socket and the HTTP API answer, and the CLI sends.</summary>
internal static class OperatorQueries
{
    private static readonly List<OperatorQuery> Rows = [];

    public static readonly OperatorQuery
        LocalNode = Add("node", NodeView.DescribeLocally, LocalPaths),
        Node = Add("node", node => new NodeNameJson(node.Name, node.Address), NoPayloads),
        Peers = Add("peers", NodeView.ReadPeersAsync, NoPayloads),
        Nodes = Add("nodes", NodeView.ReadNodesAsync, NoPayloads),
        Stats = Add("stats", NodeView.ReadStatsAsync, NoPayloads),
        Data = Add("data", NodeView.ReadDataAsync, CurrentPayloads, Snapshot),
        Topics = Add("topics", TopicView.ReadAsync, NoPayloads),
        History = Add("history", HistoryView.ReadAsync, StoredPayloads, Lists),
        Values = Add("values", MapView.FindValuesAsync, CurrentPayloads),
        Maps = Add("maps", MapView.ReadMapsAsync, NoPayloads, Lists),
        MapValues = Add("maps/values", MapView.ReadValuesAsync, CurrentPayloads, Lists),
        Groups = Add("groups", GroupView.ReadGroupsAsync, NoPayloads),
        Subscribers = Add("subscribers", GroupView.ReadSubscribersAsync, NoPayloads),
        DeadLetters = Add("dead-letters", DeadLetterRequest.ListAsync, CurrentPayloads, QueryLane.DeadLetters),
        Jobs = Add("jobs", JobListView.ReadAsync, StoredPayloads, Lists),
        JobStatus = Add("jobs/status", JobStatusView.ReadAsync, StoredPayloads), // Many clients may poll a status.
        Retrying = Add("retrying", JobListView.ReadRetryingAsync, StoredPayloads, Lists),
        Scheduled = Add("scheduled", ScheduledView.ReadAsync, StoredPayloads, Lists),
        Recurring = Add("recurring", RecurringJobView.ReadAsync, NoPayloads, Lists),
        RecurringRuns = Add("recurring/runs", RecurringRunView.ReadAsync, StoredPayloads, Lists);

    public static IEnumerable<OperatorQuery> OverHttp => Rows.Where(query => query.Reveals != LocalPaths);

    /// <summary>Returns the query of the admin socket, which is the first row with the name, or null.</summary>
    public static OperatorQuery? Find(string name) => Rows.Find(query => query.Name == name);

    private static OperatorQuery Add<T>(
        string name, Func<Flood, ListQuery, CancellationToken, Task<T>> read, Reveals reveals, QueryLane? lane = null)
        where T : class => Add(new(
            name, typeof(T),
            async (node, query, cancellation) => await read(node.Flood, query, cancellation).ConfigureAwait(false),
            reveals, lane));

    private static OperatorQuery Add<T>(string name, Func<LocalNodeDescription, T> describe, Reveals reveals)
        where T : class =>
        Add(new(name, typeof(T), (node, _, _) => Task.FromResult<object>(describe(node)), reveals, Lane: null));

    private static OperatorQuery Add(OperatorQuery query)
    {
        Rows.Add(query);
        return query;
    }
}
