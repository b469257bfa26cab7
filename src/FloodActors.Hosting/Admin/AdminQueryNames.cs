namespace FloodActors.Hosting.Admin;

/// <summary>
/// The query names that the CLI sends to a node's admin socket. Each matches an HTTP route below <c>/api</c>.
/// </summary>
internal static class AdminQueryNames
{
    public const string Node = "node";
    public const string Peers = "peers";
    public const string Nodes = "nodes";
    public const string Groups = "groups";
    public const string Stats = "stats";
    public const string Data = "data";

    /// <summary>A space and a text to find may follow this name.</summary>
    public const string Topics = "topics";

    /// <summary>
    /// The query for one job's status. The caller appends the job's message id, as in <c>jobs/status?id=ID</c>.
    /// </summary>
    public const string JobStatus = "jobs/status";

    // A query string may follow the names of the paged lists.
    public const string History = "history";
    public const string Maps = "maps";
    public const string MapValues = "maps/values";
    public const string Jobs = "jobs";
    public const string Retrying = "retrying";
    public const string Scheduled = "scheduled";
    public const string Recurring = "recurring";
    public const string RecurringRuns = "recurring/runs";
}
