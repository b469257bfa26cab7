using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using FloodActors.Diagnostics;
using k8s;
using k8s.Models;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Checks the files in deploy/ statically, so that the check needs no Docker engine. Their ports, paths, options,
/// variables and metrics must match the product.
/// </summary>
public sealed partial class DeploymentTests
{
    private const string LinkPort = "4053";
    private const string HttpPort = "8080";
    private const string Data = "/data";

    private static readonly string[] s_pods = ["flood-0", "flood-1", "flood-2"];

    [Fact]
    public void Dockerfile_has_the_CLI_its_configuration_its_ports_and_a_non_root_user()
    {
        var lines = Read("deploy/Dockerfile").Split('\n');
        var entry = JsonSerializer.Deserialize<string[]>(Instruction("ENTRYPOINT"))!;
        Assert.Equal(["dotnet", "/app/FloodActors.Host.dll", "--config", "/etc/flood/node.conf"], entry);
        Assert.Contains("COPY hocon/container.conf /etc/flood/node.conf", lines);
        Assert.Equal($"{LinkPort} {HttpPort}", Instruction("EXPOSE"));
        Assert.Equal("$APP_UID", Instruction("USER"));
        Assert.Contains($"RUN mkdir {Data} && chown $APP_UID {Data}", lines);
        AssertOptions([.. entry.Where(word => word.StartsWith("--", StringComparison.Ordinal)),
            .. JsonSerializer.Deserialize<string[]>(Instruction("CMD"))!]);
        foreach (var copy in lines.Where(line => line.StartsWith("COPY ", StringComparison.Ordinal)
            && !line.Contains("--from", StringComparison.Ordinal)))
            foreach (var source in copy.Split(' ')[1..^1]) Assert.True(Path.Exists(Repository.PathOf(source)),
                $"there is no {source}");
        var sdk = JsonDocument.Parse(Read("global.json")).RootElement.GetProperty("sdk").GetProperty("version")
            .GetString()!;
        Assert.All(lines.Where(line => line.StartsWith("FROM ", StringComparison.Ordinal)), line =>
            Assert.Contains($":{sdk[..4]}", line, StringComparison.Ordinal));

        string Instruction(string name) =>
            lines.Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[(name.Length + 1)..];
    }

    [Fact]
    public void Compose_services_list_each_other_by_their_advertised_addresses()
    {
        var file = Yaml("deploy/compose.yaml").Single();
        var services = Map(file["services"]);
        Assert.Equal(3, services.Count);
        var volumes = Map(file["volumes"]).Keys.ToHashSet();
        foreach (var (name, value) in services)
        {
            var service = Map(value);
            var environment = Map(service["environment"]).ToDictionary(pair => pair.Key, pair => (string)pair.Value);
            Assert.Equal(name, environment["FLOOD_HOST"]);
            Assert.Equal(LinkPort, environment["FLOOD_PORT"]);
            AssertVariables(environment.Keys);
            Assert.Equal(services.Keys.Select(other => $"{other}:{LinkPort}"),
                environment.Where(p => p.Key.StartsWith("FLOOD_SEED", StringComparison.Ordinal)).Select(p => p.Value));
            // Each service keeps its store on its own volume.
            Assert.Equal(Data, Path.GetDirectoryName(environment["FLOOD_STORE"]));
            Assert.True(volumes.Remove(Assert.Single(List(service["volumes"])).Replace($":{Data}", "")));
            var port = Assert.Single(List(service["ports"]));
            Assert.Matches(@"^127\.0\.0\.1:\d+:8080$", port);
            Assert.Contains("/healthz", List(Map(service["healthcheck"])["test"])[^1], StringComparison.Ordinal);
            Assert.Equal("flood", service["image"]);
            Assert.True(Seconds((string)service["stop_grace_period"]) > LeaveTimeout);
        }
        // Compose rebuilds the image for every service with a build section, so only one service has one.
        var build = Assert.Single(services.Values.Select(Map), service => service.ContainsKey("build"))["build"];
        Assert.True(File.Exists(Repository.PathOf((string)Map(build)["dockerfile"])));
    }

    [Fact]
    public void Kubernetes_manifest_has_matching_peer_addresses_health_probes_and_a_sufficient_grace_period()
    {
        var documents = Yaml("deploy/kubernetes/flood.yaml");
        var service = documents.Single(d => (string)d["kind"] == "Service");
        Assert.Equal(("None", "true"),
            ((string)Map(service["spec"])["clusterIP"], (string)Map(service["spec"])["publishNotReadyAddresses"]));

        var set = Map(documents.Single(d => (string)d["kind"] == "StatefulSet")["spec"]);
        Assert.Equal(Map(service["metadata"])["name"], set["serviceName"]);
        Assert.Equal(s_pods.Length.ToString(System.Globalization.CultureInfo.InvariantCulture), set["replicas"]);
        var pod = Map(Map(set["template"])["spec"]);
        Assert.True(Seconds(pod["terminationGracePeriodSeconds"] + "s") > LeaveTimeout);
        Assert.Equal("true", Map(pod["securityContext"])["runAsNonRoot"]);
        var container = Map(Items(pod["containers"]).Single());
        AssertOptions(List(container["args"]));
        var ports = Items(container["ports"]).Select(Map)
            .ToDictionary(port => (string)port["name"], port => (string)port["containerPort"]);
        Assert.Equal((LinkPort, HttpPort), (ports["flood"], ports["http"]));
        foreach (var probe in new[] { "startupProbe", "livenessProbe", "readinessProbe" })
        {
            var get = Map(Map(container[probe])["httpGet"]);
            Assert.Equal(
                (probe == "readinessProbe" ? "/readyz" : "/healthz", "http"),
                ((string)get["path"], (string)get["port"]));
        }

        var mount = Map(Items(container["volumeMounts"]).Single());
        var claim = Map(Map(Items(set["volumeClaimTemplates"]).Single())["metadata"]);
        Assert.Equal((Data, claim["name"]), (mount["mountPath"], mount["name"]));
        var rights = Map(pod["securityContext"]);
        Assert.Equal(rights["runAsUser"], rights["fsGroup"]);

        var variables = Items(container["env"]).Select(Map)
            .ToDictionary(entry => (string)entry["name"], entry => (string)entry.GetValueOrDefault("value", ""));
        AssertVariables(variables.Keys);
        Assert.Equal(Data, Path.GetDirectoryName(variables["FLOOD_STORE"]));
        Assert.Equal(("$(POD_NAME).flood", LinkPort), (variables["FLOOD_HOST"], variables["FLOOD_PORT"]));
        Assert.Equal(s_pods.Select(name => $"{name}.flood:{LinkPort}"),
            variables.Where(p => p.Key.StartsWith("FLOOD_SEED", StringComparison.Ordinal)).Select(p => p.Value));

        // Every selector must use the pods' label.
        var label = Map(Map(Map(set["template"])["metadata"])["labels"])["app.kubernetes.io/name"];
        Assert.All(Label().Matches(Read("deploy/kubernetes/flood.yaml")), match =>
            Assert.Equal(label, match.Groups[1].Value));
    }

    /// <summary>
    /// Uses the memory formula in docs/internals/memory.md for three peers and one slow consumer. Stalled clients of
    /// <c>/api/events</c> would need additional memory.
    /// </summary>
    [Fact]
    public void Pod_memory_limit_covers_the_memory_estimate_of_the_node()
    {
        const long Program = 100 << 20, HttpBodies = 6 * (16 << 20), HttpConnections = 256 * (128 << 10);
        var s = new FloodSettings();
        var needed = Program + HttpBodies + HttpConnections + (2 * s.CapacityBytes) + s.MaxLag
            + (2 * s.AppendQueueBytes) + (2 * 400 * s.AppendQueue) + s.ReassemblyBytes + s.KeysMaxBytes
            + (3 * 3 * s.Window) + (4096 * s.EventBuffer) + (43 * s.SeenMaxCount);
        var memory = Regex.Match(Read("deploy/kubernetes/flood.yaml"), @"limits:\n(?:\s+#.*\n)*\s+memory: (\d+)Mi");
        Assert.InRange(needed >> 20, 0, int.Parse(memory.Groups[1].Value, null));
    }

    [Fact]
    public void Manifests_conform_to_the_Kubernetes_schema()
    {
        var manifests = Read("deploy/kubernetes/flood.yaml");
        Assert.Equal(
            [typeof(V1Service), typeof(V1StatefulSet), typeof(V1PodDisruptionBudget), typeof(V1NetworkPolicy)],
            Parse(manifests).Select(parsed => parsed.GetType()));
        // Verify that the check detects an unknown field and a value of the wrong type.
        AssertWrong("replica: 3");
        AssertWrong("replicas: [3]");

        void AssertWrong(string line) => Assert.ThrowsAny<YamlException>(() =>
            Parse(manifests.Replace("replicas: 3", line, StringComparison.Ordinal)));

        static List<object> Parse(string text) => KubernetesYaml.LoadAllFromString(text, strict: true);
    }

    [Fact]
    public void Grafana_dashboard_shows_every_exported_metric_and_no_panel_or_alert_uses_an_unknown_metric()
    {
        var exported = ExportedNames();
        var dashboard = JsonDocument.Parse(Read("deploy/grafana/flood.json"));
        var shown = Expressions(dashboard.RootElement).SelectMany(NamesIn).ToHashSet();
        var alerts = Items(Yaml("deploy/prometheus/alerts.yml").Single()["groups"])
            .SelectMany(group => Items(Map(group)["rules"])).Select(Map).ToList();
        Assert.All(alerts, alert =>
            Assert.Equal(["alert", "annotations", "expr", "labels"], alert.Keys.Where(key => key != "for").Order()));
        Assert.Empty(shown.Except(exported));
        Assert.Empty(alerts.SelectMany(alert => NamesIn((string)alert["expr"])).Except(exported));
        Assert.Empty(exported.Except(shown));
    }

    /// <summary>
    /// Returns metric names in OpenTelemetry's Prometheus form, as the CLI's /metrics endpoint exports them.
    /// </summary>
    private static HashSet<string> ExportedNames()
    {
        var names = new HashSet<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name != FloodDiagnostics.MeterName) return;
            var name = instrument.Name.Replace('.', '_');
            var unit = instrument.Unit switch { "By" => "bytes", "s" => "seconds", _ => "" };
            if (!name.EndsWith(unit, StringComparison.Ordinal)) name += $"_{unit}";
            var isCounter = instrument is ObservableCounter<long> or ObservableCounter<double>;
            lock (names) names.Add(isCounter ? $"{name}_total" : name);
        };
        listener.Start();
        // The first flood creates the instruments.
        using var system = Akka.Actor.ActorSystem.Create("metrics", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        // The first NodesAsync call creates flood_nodes.
        _ = Flood.Get(system).NodesAsync();
        // These classes create their instruments at first use.
        string[] lazy =
        [
            "FloodActors.Diagnostics.SubscriberCounter, FloodActors",
            "FloodActors.EntityFrameworkCore.InboxMetrics, FloodActors.EntityFrameworkCore",
            "FloodActors.EntityFrameworkCore.OutboxMonitor, FloodActors.EntityFrameworkCore",
            "FloodActors.Groups.GroupTelemetry, FloodActors",
            "FloodActors.Jobs.RecurringJobGauges, FloodActors",
            "FloodActors.Presence.InvalidRecords, FloodActors",
        ];
        foreach (var type in lazy) RuntimeHelpers.RunClassConstructor(Type.GetType(type, true)!.TypeHandle);
        // Wait for these two metrics, which are the last ones that starting a flood and calling NodesAsync create.
        string[] last = ["flood_validator_running_seconds", "flood_nodes"];
        SpinWait.SpinUntil(HasAll, TimeSpan.FromMinutes(2));
        return names;

        bool HasAll()
        {
            lock (names) return last.All(names.Contains);
        }
    }

    private static IEnumerable<string> NamesIn(string expression) => Metric().Matches(expression)
        .Select(match => match.Value)
        .Where(name => name is not ("flood_node" or "flood_name" or "flood_peer" or "flood_subscriber" or "flood_topic"
            or "flood_version" or "flood_group" or "flood_outbox" or "flood_consumer"))
        .Select(name => Regex.Replace(name, "_(bucket|count|sum)$", ""));

    private static IEnumerable<string> Expressions(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject()
            .SelectMany(p => p.Name == "expr" ? [p.Value.GetString()!] : Expressions(p.Value)),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(Expressions),
        _ => [],
    };

    /// <summary>
    /// Asserts that each option is listed in docs/reference/cli.md. Other tests check that page against the CLI.
    /// </summary>
    private static void AssertOptions(IEnumerable<string> words)
    {
        var guide = Read("docs/reference/cli.md");
        Assert.All(words.Where(word => word.StartsWith("--", StringComparison.Ordinal)), word =>
            Assert.Matches($@"\| `{word}[ `]", guide));
    }

    /// <summary>Asserts that hocon/container.conf reads each <c>FLOOD_</c> variable.</summary>
    private static void AssertVariables(IEnumerable<string> names)
    {
        var known = Variable().Matches(Read("hocon/container.conf")).Select(match => match.Groups[1].Value).ToHashSet();
        Assert.All(names.Where(name => name.StartsWith("FLOOD_", StringComparison.Ordinal)), name =>
            Assert.Contains(name, known));
        Assert.Contains("FLOOD_HOST", names);
    }

    private static double LeaveTimeout => new FloodSettings().LeaveTimeout.TotalSeconds;

    private static int Seconds(string text) => int.Parse(text[..^1], System.Globalization.CultureInfo.InvariantCulture);

    private static string Read(string file) =>
        File.ReadAllText(Repository.PathOf(file)).ReplaceLineEndings("\n");

    private static List<Dictionary<string, object>> Yaml(string file)
    {
        var parser = new MergingParser(new Parser(new StringReader(Read(file))));
        var deserializer = new DeserializerBuilder().Build();
        parser.Consume<YamlDotNet.Core.Events.StreamStart>();
        var documents = new List<Dictionary<string, object>>();
        while (parser.Accept<YamlDotNet.Core.Events.DocumentStart>(out _)) documents.Add(
            Map(deserializer.Deserialize(parser)!));
        return documents;
    }

    private static Dictionary<string, object> Map(object value) =>
        ((IDictionary<object, object>)value).ToDictionary(pair => (string)pair.Key, pair => pair.Value);

    private static List<object> Items(object value) => (List<object>)value;

    private static List<string> List(object value) => Items(value).Cast<string>().ToList();

    [GeneratedRegex("flood_[a-z_]+")]
    private static partial Regex Metric();

    [GeneratedRegex(@"\$\{\??(FLOOD_\w+)\}")]
    private static partial Regex Variable();

    [GeneratedRegex(@"app\.kubernetes\.io/name: (\S+)")]
    private static partial Regex Label();
}
