namespace FloodActors.AspNetCore;

/// <summary>
/// The options of the dashboard and HTTP API that <c>MapFlood</c> adds to an application. Most options limit the memory
/// that HTTP clients can use.
/// </summary>
public sealed record FloodPageOptions
{
    /// <summary>The name of the flood to show, if the actor system has several.</summary>
    public string Name { get; set; } = Flood.DefaultName;

    /// <summary>
    /// The total size in bytes of all request bodies being received. When the limit is exceeded, the oldest request is
    /// rejected. A single body is limited to this size and to six times <c>flood.max-message-size</c>.
    /// </summary>
    public long BodyBytes { get; set; } = 16 << 20;

    /// <summary>The timeout for sending a request body, or for receiving the response of <c>api/data</c>.</summary>
    public TimeSpan BodyTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum number of concurrent event streams, including dashboards. Each may hold one message in memory.
    /// </summary>
    public int MaxFollowers { get; set; } = 32;

    /// <summary>
    /// Whether clients may list and search the stored and the scheduled messages. The default is true. If false,
    /// <c>api/history</c>, <c>api/jobs</c>, <c>api/jobs/status</c>, <c>api/recurring/runs</c>, <c>api/retrying</c> and
    /// <c>api/scheduled</c> answer with HTTP status 403. The setting does not affect the routes that show the newest
    /// messages, the replicated key-value maps and the dead letters.
    /// </summary>
    public bool AllowMessageSearch { get; set; } = true;

    /// <summary>The setting names that error responses mention when a request exceeds one of these limits.</summary>
    internal HttpSettingNames Names { get; init; } = HttpSettingNames.Cli;

    /// <summary>The reason that clients get if <see cref="AllowMessageSearch"/> is false; otherwise null.</summary>
    internal string? SearchRefusal => AllowMessageSearch
        ? null : $"This node does not list or search stored and scheduled messages ({Names.NoMessageSearch}).";

    /// <summary>
    /// Returns the size limit of one request body. The limit fits the largest message with every byte JSON-escaped (six
    /// bytes each), but never exceeds <see cref="BodyBytes"/>.
    /// </summary>
    internal long MaxBodyBytes(FloodSettings settings) => Math.Min(BodyBytes, (6L * settings.MaxMessageSize) + 4096);
}
