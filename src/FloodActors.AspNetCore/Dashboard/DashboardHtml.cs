using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace FloodActors.AspNetCore;

/// <summary>
/// The dashboard as a single HTML response, assembled from the embedded files in the <c>page</c> folder. The content
/// security policy allows only the dashboard's own script and style, and connections only to this node, so content from
/// peers is displayed but never executed.
/// </summary>
internal static class DashboardHtml
{
    /// <summary>The scripts in dependency order.</summary>
    private static readonly string[] Scripts =
    [
        "text.js", "dom.js", "api.js", "router.js", "paging.js", "actions.js", "details.js", "job-status.js",
        "messages.js", "send.js", "topics.js", "pause.js", "groups.js", "scheduled.js", "dead-letters.js", "maps.js",
        "rates.js", "job-chart.js", "recurring.js", "jobs.js", "nodes.js", "graph.js", "overview.js", "main.js",
    ];

    private static readonly string Style = Read("page.css");

    private static readonly string Script = string.Concat(Scripts.Select(Read));

    /// <summary>The HTML with inlined style and script.</summary>
    public static string Html { get; } = Read("page.html")
        .Replace("<style></style>", $"<style>{Style}</style>", StringComparison.Ordinal)
        .Replace("<script></script>", $"<script>{Script}</script>", StringComparison.Ordinal);

    /// <summary>The value of the <c>Content-Security-Policy</c> header.</summary>
    public static string Policy { get; } =
        "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
        + $"frame-ancestors 'none'; script-src '{HashOf(Script)}'; style-src '{HashOf(Style)}'";

    private static string HashOf(string text) =>
        $"sha256-{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";

    private static string Read(string file)
    {
        using var stream =
            Assembly.GetExecutingAssembly().GetManifestResourceStream($"FloodActors.AspNetCore.page.{file}")!;
        using var reader = new StreamReader(stream, Encoding.UTF8);
        return reader.ReadToEnd();
    }
}
