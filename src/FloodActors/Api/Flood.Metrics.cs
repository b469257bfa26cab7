namespace FloodActors;

/// <content>Support for the Prometheus endpoint.</content>
public sealed partial class Flood
{
    /// <inheritdoc cref="Diagnostics.NodeDiagnostics.PrepareScrape"/>
    internal Task<HashSet<string>> PrepareScrapeAsync() => Read(_ => _shared.Diagnostics!.PrepareScrape());
}
