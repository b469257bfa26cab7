using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using FloodActors.AspNetCore;
using FloodActors.Host.Http;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Tests.Http.NodeHttpApiHelpers;

namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class HttpTests
{
    [Fact]
    public async Task HTTP_API_and_metrics_agree_with_the_stats_command()
    {
        await using var a = await NodeProcess.Start("a", "--http", "127.0.0.1:0");
        using var http = await Client(a);
        Assert.Equal("isolated", (await Get(http, "/healthz")).GetProperty("status").GetString());
        await using var b = await NodeProcess.Start("b", "--peer", a.Address);
        await a.Connected("b");
        Assert.Equal("healthy", (await Get(http, "/healthz")).GetProperty("status").GetString());
        for (var i = 0; i < 150; i++) await b.Type($"m{i}");
        await a.Until("all messages have arrived", () => a.Count("message") == 150);
        using (var appended = await Post(http, """{"text":"from the page"}"""))
        {
            Assert.Equal(HttpStatusCode.OK, appended.StatusCode);
            Assert.True(JsonDocument.Parse(await appended.Content.ReadAsStringAsync()).RootElement.GetProperty("new")
                .GetBoolean());
        }
        await b.Until("the posted message has arrived", () => b.Received.Contains("from the page"));

        var stats = (await a.Ask("/stats", "stats")).EnumerateObject()
            .ToDictionary(stat => stat.Name, stat => stat.Value);
        var served = await Get(http, "/api/stats");
        Assert.Equal(
            stats.Keys.Where(name => name != "event"), served.EnumerateObject().Select(stat => stat.Name));
        var metrics = await http.GetStringAsync("/metrics");
        foreach (var counter in CounterInfo.All)
        {
            var count = stats[JsonNamingPolicy.CamelCase.ConvertName(counter.Name)].GetInt64();
            var reason = counter.Reason is null ? "" : $",reason=\"{counter.Reason}\"";
            Assert.Equal(count, Metric(metrics, $"{Prometheus(counter.Metric)}_total{{{Labels("a")}{reason}}}"));
        }
        Assert.Equal(150, stats["delivered"].GetInt64());
        Assert.Equal(51, stats["dropped"].GetInt64());
        Assert.All(
            metrics.Split('\n').Where(line => line.StartsWith("flood_", StringComparison.Ordinal)),
            line => Assert.Contains(Labels("a"), line, StringComparison.Ordinal));
        Assert.Equal(150, Metric(metrics, $"flood_delivery_hops_count{{{Labels("a")}}}"));
        Assert.Equal("b", (await Get(http, "/api/peers")).GetProperty("peers")[0].GetProperty("peer").GetString());
        Assert.Equal(100, (await Get(http, "/api/data")).GetProperty("messages").GetArrayLength());
    }

    [Fact]
    public async Task Metrics_of_nodes_in_a_ring_add_up_to_the_expected_deliveries_and_transmissions()
    {
        // Reproduces `flood demo --topology ring` and reads the counts from /metrics during and after the run.
        const int Nodes = 4;
        const int Messages = 100;
        var nodes = new List<NodeProcess>();
        var clients = new List<HttpClient>();
        try
        {
            for (var i = 0; i < Nodes; i++)
                nodes.Add(await NodeProcess.Start($"n{i}", ["--capacity", "1000", "--http", "127.0.0.1:0", .. i > 0
                    ? new[] { "--peer", nodes[^1].Address } : []]));
            await nodes[^1].Type($"/connect {nodes[0].Address}");
            await Task.WhenAll(nodes.Select(node =>
                node.Until("the node has two links", () => node.Count("connected") == 2)));
            foreach (var node in nodes) clients.Add(await Client(node));
            for (var i = 0; i < Messages; i++) await nodes[i % Nodes].Type($"m{i}");
            var during = await Sum("delivered");
            await Task.WhenAll(nodes.Select(node =>
                node.Until(
                    "the node has all messages", () => node.Count("message") + node.Count("appended") == Messages)));

            Assert.InRange(during, 0, Messages * (Nodes - 1));
            Assert.Equal(Messages, await Sum("appended"));
            Assert.Equal(Messages * (Nodes - 1), await Sum("delivered"));
            // Duplicates may still be in flight after the last delivery; wait for them.
            await nodes[0].Until("nothing is in flight", async () => await Sum("forwarded") == await Sum("delivered")
                + await Sum("duplicate"));
            Assert.InRange(await Sum("forwarded"), Messages * (Nodes - 1), Messages * ((2 * Nodes) - Nodes + 1));

            async Task<double> Sum(string counter)
            {
                var texts = await Task.WhenAll(clients.Select(client => client.GetStringAsync("/metrics")));
                return texts.Select((text, i) => Metric(text, $"flood_messages_{counter}_total{{{Labels($"n{i}")}}}"))
                    .Sum();
            }
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
            foreach (var node in nodes) await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Public_host_name_of_the_node_is_allowed_in_the_Host_header()
    {
        using var file = new TempConfigFile("""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", public-hostname = "node-1.example", port = 0 }
            """);
        await using var a = await NodeProcess.Start("a", "--config", file.Path, "--http", "127.0.0.1:0");
        using var http = await Client(a);
        using var scrape = new HttpRequestMessage(HttpMethod.Get, "/metrics") { Headers = { Host = "Node-1.example" } };
        Assert.Equal(HttpStatusCode.OK, (await http.SendAsync(scrape)).StatusCode);
    }

    [Fact]
    public async Task Cross_site_and_DNS_rebinding_requests_are_rejected()
    {
        await using var a = await NodeProcess.Start("a", "--http", "127.0.0.1:0");
        using var http = await Client(a);
        using (var rebound = new HttpRequestMessage(HttpMethod.Get,
            "/api/data") { Headers = { Host = "evil.example" } })
            Assert.Equal(HttpStatusCode.MisdirectedRequest, (await http.SendAsync(rebound)).StatusCode);
        using (var form = new StringContent("""{"text":"x"}""", Encoding.UTF8, "text/plain"))
            Assert.Equal(HttpStatusCode.UnsupportedMediaType, (await http.PostAsync("/api/messages", form)).StatusCode);
        using (var foreign = await Post(http, """{"text":"x"}""", "http://evil.example")) Assert.Equal(
            HttpStatusCode.Forbidden, foreign.StatusCode);
        using (var own = await Post(http, """{"text":"y"}""", http.BaseAddress!.ToString().TrimEnd('/'))) Assert.Equal(
            HttpStatusCode.OK, own.StatusCode);
        foreach (var wrong in new[] { "", "[]", "{}", "{\"text\":1}", "{\"text\":\"\\ud800\"}", "nonsense" })
            using (var response = await Post(http, wrong)) Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal(1, (await Get(http, "/api/stats")).GetProperty("appended").GetInt64());
        var page = await http.GetAsync("/");
        Assert.Contains("default-src 'none'", page.Headers.GetValues("Content-Security-Policy").Single(),
            StringComparison.Ordinal);
        Assert.DoesNotContain("http://", (await page.Content.ReadAsStringAsync())
            .Replace("http://www.w3.org/2000/svg", "", StringComparison.Ordinal), StringComparison.Ordinal);
        Assert.Equal(0, await Quit(a));
    }

    [Theory]
    [InlineData("--http", "8080")]
    [InlineData("--http", "127.0.0.1:65536")]
    [InlineData("--http", "nowhere.invalid:0")]
    [InlineData("--seed", "4053")]
    [InlineData("--cluster", "--seed", "4053")]
    [InlineData("--cluster", "--discover", "chat")]
    [InlineData("--discover", " ")]
    [InlineData("--discover", "a\"b")]
    public async Task Invalid_option_fails_with_a_one_line_error(params string[] arguments)
    {
        var (exitCode, _, error) = await CliProcessRunner.Run(arguments);
        Assert.Equal(2, exitCode);
        Assert.StartsWith("flood: --", Assert.Single(CliProcessRunner.Problems(error)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Last_node_of_a_chain_reports_which_node_published_a_relayed_message()
    {
        await using var line = await NodeProcessChain.Start(3, "--http", "127.0.0.1:0");
        await line.First.Type("from afar");
        await line.Last.Until("the message has arrived", () => line.Last.Count("message") == 1);
        var message = line.Last.Of("message").Single().Json!.Value;
        Assert.Equal(("n0", "n1"), (Text(message, "origin"), Text(message, "peer")));
        var data = await line.Last.Ask("/data", "data");
        Assert.Equal("n0", Text(data.GetProperty("messages")[0], "origin"));

        using var http = await Client(line.Last);
        Assert.Equal(
            data.GetProperty("messages").GetRawText(),
            (await Get(http, "/api/data")).GetProperty("messages").GetRawText());
        Assert.Equal(
            message.GetRawText(), (await FirstEvents(http, "/api/events", 1)).Single().GetRawText());
        var status = (await FirstEvents(http, "/api/page", 2))[1];
        Assert.Equal("n2", Text(status, "name"));
        Assert.Equal(1, status.GetProperty("stats").GetProperty("peers").GetInt32());
    }

    [Fact]
    public void Stats_output_covers_every_property_of_FloodStats()
    {
        string[] others = ["isCaughtUp", "rejected", "store"]; // not numbers, so they are written separately
        var reported = StatsJson.NumbersIn(StatsJson.Of(new FloodStats())).Select(stat => stat.Name).Concat(others);
        Assert.Equal(
            typeof(FloodStats).GetProperties().Select(property => StatsJson.NameOf(property.Name)).Order(),
            reported.Order());
    }

    [Theory]
    [InlineData("flood.forwarded.bytes", "By", true, "flood_forwarded_bytes_total")]
    [InlineData("flood.messages.dropped", "{message}", true, "flood_messages_dropped_total")]
    [InlineData("flood.window.used", "By", false, "flood_window_used_bytes")]
    [InlineData("flood.log.retained_bytes", "By", false, "flood_log_retained_bytes")]
    [InlineData("flood.delivery.duration", "s", false, "flood_delivery_duration_seconds")]
    [InlineData("flood.peers", "{peer}", false, "flood_peers")]
    public void Metric_names_match_those_of_an_OpenTelemetry_exporter(
        string name, string unit, bool isCounter, string expected)
    {
        using var meter = new Meter("names");
        Instrument instrument = isCounter
            ? meter.CreateObservableCounter(name, () => 0L, unit)
            : meter.CreateObservableGauge(name, () => 0L, unit);
        Assert.Equal(expected, PrometheusNameConverter.Of(instrument));
    }

    private static async Task<List<JsonElement>> FirstEvents(HttpClient http, string path, int count)
    {
        using var reader = new StreamReader(await http.GetStreamAsync(path));
        var events = new List<JsonElement>();
        while (events.Count < count)
        {
            var line = await reader.ReadLineAsync() ?? throw new InvalidDataException("The events end.");
            if (line.StartsWith("data: ", StringComparison.Ordinal)) events.Add(
                JsonDocument.Parse(line[6..]).RootElement);
        }
        return events;
    }

    private static string? Text(JsonElement from, string name) => from.GetProperty(name).GetString();

    private static string Labels(string node) => $"flood_name=\"flood\",flood_node=\"{node}\"";

    private static string Prometheus(string metric) => metric.Replace('.', '_');

    private static async Task<int> Quit(NodeProcess node)
    {
        await node.Type("/quit");
        return await node.WaitForExit();
    }

    private static double Metric(string text, string series) =>
        double.Parse(text.Split('\n').Single(line => line.StartsWith(series + " ",
            StringComparison.Ordinal))[(series.Length + 1)..], CultureInfo.InvariantCulture);
}
