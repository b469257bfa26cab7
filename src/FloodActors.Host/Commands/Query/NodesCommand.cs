using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood nodes</c>, which lists all nodes that a running node knows of.</summary>
internal static class NodesCommand
{
    /// <summary>
    /// How long to wait for the other nodes to report their details. The first query may find none, because nodes start
    /// reporting only after someone asks for the node list.
    /// </summary>
    private static readonly TimeSpan AdvertisementTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static async Task<int> Run(string? node, bool json)
    {
        var client = await NodeClient.FindAsync(node);
        var answer = await client.QueryAsync(AdminQueryNames.Nodes);
        for (var waited = TimeSpan.Zero; waited < AdvertisementTimeout
            && NodesOf(answer).Any(HasNoAdvertisement); waited += PollInterval)
        {
            await Task.Delay(PollInterval);
            answer.Dispose();
            answer = await client.QueryAsync(AdminQueryNames.Nodes);
        }
        using (answer)
        {
            if (json) Console.Out.WriteLine(TerminalSafeJson.TextOf(answer.RootElement));
            else Print([.. NodesOf(answer).OrderBy(one => Text(one, "name"), StringComparer.Ordinal)]);
        }
        return ExitCodes.Done;
    }

    private static IEnumerable<JsonElement> NodesOf(JsonDocument answer) =>
        answer.RootElement.GetProperty("nodes").EnumerateArray();

    private static bool HasNoAdvertisement(JsonElement node) => !node.TryGetProperty("since", out _);

    private static void Print(IReadOnlyList<JsonElement> nodes)
    {
        var names = nodes.Max(node => Text(node, "name").Length);
        var addresses = nodes.Max(node => Text(node, "address").Length);
        foreach (var node in nodes)
        {
            var since = node.TryGetProperty("since", out var time)
                ? $"since {HumanFormat.Time(time.GetDateTimeOffset(), DateTimeOffset.Now)}" : "no details";
            var links = node.TryGetProperty("links", out var list) ? list.GetArrayLength() : 0;
            var about = node.TryGetProperty("about", out var details) ? $"  {details.GetRawText()}" : "";
            var application = OptionalText(node, "application") is { } name ? $"  app {name}" : "";
            Console.Out.WriteLine(TerminalSanitizer.Of(
                $"{Text(node, "name").PadRight(names)}  {Text(node, "address").PadRight(addresses)}  {since}, "
                + $"{Plural.Count(links, "link")}{about}{application}"));
        }
    }
}
