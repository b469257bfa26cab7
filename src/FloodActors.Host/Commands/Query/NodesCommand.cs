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
        var answer = await client.QueryAsync<NodesJson>(OperatorQueries.Nodes);
        for (var waited = TimeSpan.Zero; waited < AdvertisementTimeout
            && answer.Value.Nodes.Any(one => one.Since is null); waited += PollInterval)
        {
            await Task.Delay(PollInterval);
            answer = await client.QueryAsync<NodesJson>(OperatorQueries.Nodes);
        }
        return answer.Print(json, LinesOf);
    }

    private static IEnumerable<string> LinesOf(NodesJson answer)
    {
        var names = answer.Nodes.Max(node => node.Name.Length);
        var addresses = answer.Nodes.Max(node => node.Address.Length);
        return answer.Nodes.OrderBy(node => node.Name, StringComparer.Ordinal).Select(node =>
            $"{node.Name.PadRight(names)}  {node.Address.PadRight(addresses)}  "
            + (Time(node.Since) is { } since ? $"since {since}" : "no details")
            + $", {Plural.Count(node.Links?.Count ?? 0, "link")}"
            + (node.About is { } about ? $"  {about.GetRawText()}" : "")
            + (node.Application is { } application ? $"  app {application}" : ""));
    }
}
