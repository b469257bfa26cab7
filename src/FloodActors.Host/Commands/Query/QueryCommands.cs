using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Host.Terminal;
using FloodActors.Hosting.Admin;
using FloodActors.Topics;

namespace FloodActors.Host.Commands;

/// <summary>The commands that query a running node and print the response.</summary>
internal static class QueryCommands
{
    /// <summary>Implements <c>flood peers</c>.</summary>
    public static async Task<int> Peers(string? node, bool json)
    {
        var answer = await NodeClient.QueryAsync<PeersJson>(node, OperatorQueries.Peers);
        if (json) return answer.Print(asJson: true, _ => []);
        using var sink = new BufferedLineWriter(StandardOutput.Open());
        new TextOutput(sink, TerminalCapabilities.Detect(), TerminalCapabilities.Width).Peers(answer.Value);
        return ExitCodes.Done;
    }

    /// <summary>Implements <c>flood keys</c>, which prints a tab-separated topic and key on each line.</summary>
    public static async Task<int> Keys(string? node, IReadOnlyList<string> topics, bool json)
    {
        foreach (var value in (await LatestAsync(node)).Where(value => TopicPattern.MatchesAny(topics, value.Topic)))
            Console.Out.WriteLine(
                json ? TerminalSafeJson.TextOf(value) : TerminalSanitizer.Of($"{value.Topic}\t{value.Key}"));
        return ExitCodes.Done;
    }

    /// <summary>Implements <c>flood get</c>, which prints the latest value of a key.</summary>
    public static async Task<int> Get(string? node, string topic, string key, bool json)
    {
        var found = (await LatestAsync(node)).FirstOrDefault(value => value.Topic == topic && value.Key == key)
            ?? throw HostException.Failed($"the topic {topic} has no key {key}.");
        var payload = found.Payload.Value;
        Console.Out.WriteLine(
            json ? TerminalSafeJson.TextOf(found)
            : payload.ValueKind != JsonValueKind.String ? TerminalSafeJson.TextOf(found.Payload)
            : Console.IsOutputRedirected ? payload.GetString()
            : TerminalSanitizer.Of(payload.GetString()!));
        return ExitCodes.Done;
    }

    /// <summary>Returns the latest values, without the tombstones that the response also contains.</summary>
    private static async Task<IEnumerable<MessageJson>> LatestAsync(string? node) =>
        (await NodeClient.QueryAsync<DataJson>(node, OperatorQueries.Data)).Value.Latest
            ?.Where(value => value.Removed is not true) ?? [];
}
