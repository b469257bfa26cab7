using System.Net;
using System.Net.Http.Json;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json;
using Akka.Actor;
using FloodActors.Host.Commands;
using FloodActors.Host.Output;

namespace FloodActors.Host.Tests.Interface;

/// <summary>
/// Checks the program against tests/compatibility/interface.txt. Users' configuration files, scripts and dashboards
/// depend on every entry, so none may be removed or changed.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class ProgramInterfaceTests : InFolder
{
    private const string ApproveVariable = "FLOOD_APPROVE_INTERFACE";

    private static readonly string s_list = Repository.PathOf("tests/compatibility/interface.txt");

    /// <summary>The routes to request from a running node.</summary>
    private static readonly string[] s_routes =
    [
        "/", "/healthz", "/readyz", "/metrics", "/api/node", "/api/peers", "/api/data", "/api/stats", "/api/events",
        "/api/page",
    ];

    [Fact]
    public async Task Every_approved_setting_CLI_option_JSON_field_and_metric_is_present_and_unchanged()
    {
        var current = await CurrentInterface();
        var listed = File.Exists(s_list) ? await File.ReadAllLinesAsync(s_list) : [];
        if (Environment.GetEnvironmentVariable(ApproveVariable) is { Length: > 0 })
        {
            var head = listed.TakeWhile(line => line.StartsWith('#'));
            // Approval only adds entries. An entry that the program no longer has stays in interface.txt until it is
            // removed manually.
            var all = listed.Where(IsEntry).Union(current).Order(StringComparer.Ordinal);
            await File.WriteAllLinesAsync(s_list, [.. head, .. all]);
            return;
        }
        var missing = listed.Where(IsEntry).Except(current).ToList();
        Assert.True(
            missing.Count == 0,
            $"These approved entries are missing or have changed:\n{string.Join('\n', missing)}\n\nCurrent entries:\n"
            + $"{string.Join('\n', current.Where(line => missing.Any(old => Subject(old) == Subject(line))))}\n\n"
            + "Restore them alongside their replacements. New entries need no change to the list; to approve them:\n"
            + $"  {ApproveVariable}=1 dotnet test tests/FloodActors.Host.Tests --filter "
            + $"{nameof(ProgramInterfaceTests)}\n"
            + "For a wider range or an additional choice, edit the list manually.");
    }

    private static bool IsEntry(string line) => line.Length > 0 && line[0] != '#';

    /// <summary>Returns the name part of an entry, without its value or type.</summary>
    private static string Subject(string line) => line.Split([" = ", ": "], 2, StringSplitOptions.None)[0];

    private async Task<SortedSet<string>> CurrentInterface()
    {
        var json = $"127.0.0.1:{FreePort.Next()}";
        await using var node = await NodeProcess.Start(
            "node", "--http", "127.0.0.1:0", "--listen-json", json, "--store", Path.Combine(Folder, "node.db"));
        using var system = ActorSystem.Create("flood", """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """);
        var flood = Flood.Start(
            system, configure: settings => settings with { NodeName = "peer", PeerTimeout = TimeSpan.FromMinutes(2) });
        Assert.IsType<Connected>(await flood.ConnectAsync(node.Address));

        // Append messages with and without the optional fields.
        var topic = flood.Topic<string>("topic");
        await topic.AppendAsync("value", key: "kept");
        await topic.AppendAsync("value", key: "removed");
        // Wait before removing the key, because the node could otherwise receive only the removal and skip the value.
        await node.Until("the node has both values", () => node.Count("message") == 2);
        await topic.RemoveKeyAsync("removed");
        await flood.AppendAsync("text");
        await node.Until(
            "the node accepts JSON peers",
            () => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Contains(IPEndPoint.Parse(json)));
        using var stream = new TcpClient();
        await stream.ConnectAsync(IPEndPoint.Parse(json));
        await stream.GetStream().WriteAsync("\"from a stream\"\n\n"u8.ToArray());
        await node.Type("typed");
        await node.Until("all messages have arrived", () => node.Count("message") == 5 && node.Count("appended") == 1);

        var lines = new SortedSet<string>(StringComparer.Ordinal);
        lines.UnionWith(UserFacingSurfaceLister.Settings());
        lines.UnionWith(UserFacingSurfaceLister.CommandLineOf(CommandLine.Create()));
        lines.UnionWith(UserFacingSurfaceLister.Commands());
        lines.UnionWith(UserFacingSurfaceLister.ExitCodes());
        lines.UnionWith(await Http(node));
        JsonElement[] answers =
            [await node.Ask("/peers", "peers"), await node.Ask("/data", "data"), await node.Ask("/stats", "stats")];
        var message = (await flood.DataAsync()).Messages[0];
        var events = node.Events.Select(line => line.Json!.Value).Concat(answers)
            .Concat(UserFacingSurfaceLister.Written(output => WriteFailureEvents(output, message)));
        lines.UnionWith(events.SelectMany(line =>
            UserFacingSurfaceLister.Fields($"event {line.GetProperty("event").GetString()}", line)));
        await system.Terminate();
        return lines;
    }

    /// <summary>Writes the events that a healthy node does not produce.</summary>
    private static void WriteFailureEvents(JsonOutput output, FloodMessage message)
    {
        output.OnEvent(new MessageDropped(message));
        output.OnEvent(new PeerDisconnected("peer", "reason", LinkEnd.Timeout));
        output.OnEvent(new PeerRefused("peer", "reason", LinkEnd.Timeout));
        output.OnEvent(new PeerUnreachable("127.0.0.1:1", "hint"));
        output.OnEvent(new PeerLagged("peer", 1));
        output.OnEvent(new StoreFailed("reason"));
        output.OnEvent(new StoreRecovered(1));
        output.Rejected("reason");
        output.Error("message");
    }

    private static async Task<List<string>> Http(NodeProcess node)
    {
        await node.Until("the node serves HTTP", () => node.Count("serving") == 1);
        using var http = new HttpClient();
        http.BaseAddress = new Uri(node.Of("serving").Single().Json!.Value.GetProperty("url").GetString()!);
        // The node updates its gauges about four times a second, so wait until they appear in /metrics.
        await node.Until("the gauges appear in /metrics", async () =>
            (await http.GetStringAsync("/metrics")) is var metrics
            && metrics.Contains("flood_peers{", StringComparison.Ordinal)
            && metrics.Contains("flood_window_used_count{", StringComparison.Ordinal));
        var lines = new List<string>();
        foreach (var route in s_routes)
        {
            using var answer = await http.GetAsync(route, HttpCompletionOption.ResponseHeadersRead);
            if (!answer.IsSuccessStatusCode) continue; // the comparison reports the missing route
            var type = answer.Content.Headers.ContentType!.MediaType;
            lines.Add($"route GET {route}: {type}");
            if (type == "application/json")
                lines.AddRange(UserFacingSurfaceLister.Fields(
                    $"GET {route}", await answer.Content.ReadFromJsonAsync<JsonElement>()));
            if (route == "/metrics")
                lines.AddRange(UserFacingSurfaceLister.Metrics(await answer.Content.ReadAsStringAsync()));
        }
        foreach (var body in new[] { "text", "json" })
        {
            using var posted = await http.PostAsJsonAsync(
                "/api/messages", new Dictionary<string, string> { [body] = "posted" });
            if (!posted.IsSuccessStatusCode) continue;
            lines.Add($"route POST /api/messages {{\"{body}\": ...}}");
            lines.AddRange(UserFacingSurfaceLister.Fields(
                "POST /api/messages", await posted.Content.ReadFromJsonAsync<JsonElement>()));
        }
        return lines;
    }
}
