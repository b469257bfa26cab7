using System.Globalization;
using System.Text.Json.Nodes;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>
/// Implements <c>flood stats</c>, which prints a summary of a node's statistics. <c>--json</c> prints every counter.
/// </summary>
internal static class StatsCommand
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);

    /// <summary>Prints the statistics once, or once a second until interrupted.</summary>
    public static async Task<int> Run(string? node, bool watch, bool json)
    {
        var client = await NodeClient.FindAsync(node);
        if (watch) return await Watch(client, json);
        return (await client.QueryAsync<JsonObject>(OperatorQueries.Stats)).Print(json, LinesOf);
    }

    private static IEnumerable<string> LinesOf(JsonObject stats)
    {
        foreach (var (label, value) in StatsSummary.Of(StatsJson.NumbersIn(stats).ToDictionary().GetValueOrDefault))
            yield return $"{label,-21}{Number(value),12}";
        if (stats["store"]?["failure"] is { } failure) yield return $"store writes are failing: {failure}";
    }

    private static async Task<int> Watch(NodeClient client, bool json)
    {
        if (!json) Console.Out.WriteLine("    time  peers  received/s  written/s  forwarded/s  in log   keys");
        using var timer = new PeriodicTimer(WatchInterval);
        Dictionary<string, long>? before = null;
        while (true)
        {
            var answer = await client.QueryAsync<JsonObject>(OperatorQueries.Stats);
            var now = StatsJson.NumbersIn(answer.Value).ToDictionary();
            answer.Print(json, _ => before is null ? [] : [LineOf(before.GetValueOrDefault, now.GetValueOrDefault)]);
            before = now;
            await timer.WaitForNextTickAsync();
        }
    }

    private static string LineOf(Func<string, long> last, Func<string, long> now)
    {
        var time = DateTime.Now.ToString("HH:mm:ss", CultureInfo.InvariantCulture);
        return $"{time}{Number(now("peers")),7}{Rate(StatsSummary.Received),12}{Rate(StatsSummary.Written),11}"
            + $"{Rate(StatsSummary.Forwarded),13}{Number(now("logCount")),8}{Number(now("keys")),7}";

        string Rate(string[] counters) => Number(counters.Sum(name => now(name) - last(name)));
    }
}
