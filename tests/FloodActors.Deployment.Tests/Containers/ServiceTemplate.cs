using System.Globalization;
using YamlDotNet.RepresentationModel;

namespace FloodActors.Deployments;

/// <summary>The parts of a template in <c>deploy/service</c> that decide how replicas find and replace each other.
/// </summary>
internal sealed record ServiceTemplate(string ServiceName, Dictionary<string, string> Environment, TimeSpan GracePeriod)
{
    /// <summary>Whether the service's name also resolves to replicas that are not ready.</summary>
    public bool ListsUnready { get; private init; } = true;

    /// <summary>Whether a replacement becomes ready before its predecessor stops.</summary>
    public bool Surges { get; private init; } = true;

    public static ServiceTemplate Read(Orchestrator orchestrator) => orchestrator switch
    {
        Orchestrator.Compose => ReadCompose(),
        Orchestrator.Deployment => ReadKubernetes(),
        _ => ReadKubernetes() with { Surges = false },
    };

    private static ServiceTemplate ReadCompose()
    {
        var (name, service) = ((YamlMappingNode)Load("compose.yaml").Single()["services"]).Single();
        var environment = ((YamlMappingNode)service["environment"]).ToDictionary(e => $"{e.Key}", e => $"{e.Value}");
        return new($"{name}", environment, Seconds(service["stop_grace_period"]));
    }

    private static ServiceTemplate ReadKubernetes()
    {
        var byKind = Load("deployment.yaml").ToLookup(resource => $"{resource["kind"]}");
        var service = byKind["Service"].Single(one => Has(one["spec"], "clusterIP", "None"));
        var deployment = byKind["Deployment"].Single()["spec"];
        var pod = deployment["template"]["spec"];
        var environment = ((YamlSequenceNode)pod["containers"][0]["env"])
            .ToDictionary(variable => $"{variable["name"]}", variable => $"{variable["value"]}");
        return new($"{service["metadata"]["name"]}", environment, Seconds(pod["terminationGracePeriodSeconds"]))
        {
            ListsUnready = Has(service["spec"], "publishNotReadyAddresses", "true"),
            Surges = Has(deployment["strategy"]["rollingUpdate"], "maxUnavailable", "0"),
        };
    }

    private static IEnumerable<YamlNode> Load(string name)
    {
        using var file = File.OpenText(Path.Combine(AppContext.BaseDirectory, "templates", name));
        var yaml = new YamlStream();
        yaml.Load(file);
        return yaml.Documents.Select(document => document.RootNode);
    }

    private static bool Has(YamlNode map, string key, string value) =>
        ((YamlMappingNode)map).Children.TryGetValue(key, out var found) && $"{found}" == value;

    private static TimeSpan Seconds(YamlNode value) =>
        TimeSpan.FromSeconds(int.Parse($"{value}".TrimEnd('s'), CultureInfo.InvariantCulture));
}
