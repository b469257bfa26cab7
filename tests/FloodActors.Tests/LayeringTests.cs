using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using FloodActors.Core;
using FloodActors.Peers;

namespace FloodActors.Tests;

/// <summary>
/// Enforces the dependency rules. The simulator must test the code that runs in production, so the node may not depend
/// on anything that the simulator does not control.
/// </summary>
public sealed class LayeringTests
{
    /// <summary>The folders of FloodActors.Protocol, lowest layer first. Each may use only earlier ones.</summary>
    private static readonly string[] Folders =
    [
        "Model", "Wire", "Links", "Deduplication", "Log", "Storage", "Keys", "Peers", "Scheduling", "Subscriptions",
        "Routing", "Retention", "Ingest", "Replication", "Core", "Durability", "Overlays", "Nodes",
    ];

    /// <summary>The namespaces of the features in FloodActors, lowest layer first.</summary>
    private static readonly string[] Features =
        ["Presence", "Queries", "Groups.Records", "Groups.Ledger", "Groups", "ScheduledMessages", "Jobs"];

    private static readonly string Sources = Repository.PathOf("src");

    [Fact]
    public void Protocol_assembly_references_neither_Akka_nor_other_FloodActors_assemblies()
    {
        var references = typeof(FloodMessage).Assembly.GetReferencedAssemblies().Select(name => name.Name!).ToList();
        Assert.Contains("System.IO.Hashing", references);
        Assert.DoesNotContain(references, name =>
            name.StartsWith("Akka", StringComparison.Ordinal)
                || name.StartsWith("FloodActors", StringComparison.Ordinal));
    }

    [Fact]
    public void Project_references_follow_the_layering()
    {
        Assert.Equal([], References("FloodActors.Protocol"));
        Assert.Equal(["FloodActors.Protocol"], References("FloodActors"));
        Assert.Equal(["FloodActors.Protocol"], References("FloodActors.Simulation"));
        Assert.Equal(["FloodActors.Protocol"], References("FloodActors.Store"));
        Assert.Equal(["FloodActors", "FloodActors.Simulation"], References("FloodActors.TestKit"));
        Assert.DoesNotContain("FloodActors.TestKit", References("FloodActors.Host"));
    }

    [Fact]
    public void InternalsVisibleTo_lists_only_the_expected_assemblies()
    {
        var seen = typeof(FloodMessage).Assembly.GetCustomAttributes<InternalsVisibleToAttribute>()
            .Select(a => a.AssemblyName).Where(IsNoTest).Order();
        Assert.Equal(
            [
                "FloodActors", "FloodActors.AspNetCore", "FloodActors.Cluster", "FloodActors.Discovery",
                "FloodActors.EntityFrameworkCore", "FloodActors.FusionCache", "FloodActors.Host", "FloodActors.Hosting",
                "FloodActors.PubSub", "FloodActors.SignalR", "FloodActors.Simulation", "FloodActors.Store",
                "FloodActors.Streams", "FloodActors.TestKit",
            ],
            seen);
        var facade = typeof(Flood).Assembly.GetCustomAttributes<InternalsVisibleToAttribute>()
            .Select(a => a.AssemblyName).Where(IsNoTest).Order();
        Assert.Equal(
            [
                "FloodActors.AspNetCore", "FloodActors.Cluster", "FloodActors.Discovery",
                "FloodActors.EntityFrameworkCore", "FloodActors.FusionCache", "FloodActors.Host", "FloodActors.Hosting",
                "FloodActors.PubSub", "FloodActors.SignalR", "FloodActors.Streams", "FloodActors.TestKit",
            ],
            facade);

        static bool IsNoTest(string name) =>
            !name.EndsWith("Tests", StringComparison.Ordinal) && name != "FloodActors.Benchmarks";
    }

    [Fact]
    public void Each_protocol_folder_has_its_own_namespace()
    {
        foreach (var file in FilesOfTheProtocol())
        {
            // Public types are in the root namespace.
            var folder = Path.GetRelativePath(Path.Combine(Sources, "FloodActors.Protocol"), file).Split('/', '\\')[0];
            var isForUsers = folder == Folders[0];
            var expected = isForUsers ? "FloodActors" : $"FloodActors.{folder}";
            Assert.True(isForUsers || Folders.Contains(folder), $"{folder} is none of the layers.");
            Assert.Contains($"\nnamespace {expected};\n", $"\n{File.ReadAllText(file)}", StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Each_protocol_folder_depends_only_on_lower_layers()
    {
        var protocol = typeof(FloodMessage).Assembly;
        var upwards =
            from type in protocol.GetTypes()
            from used in TypeDependencyScanner.Of(type)
            where used.Assembly == protocol && LayerOf(used) > LayerOf(type)
            select $"{type} uses {used}";
        Assert.Empty(upwards.Distinct());
        // Checks that the scan finds dependencies at all.
        Assert.Contains(typeof(Peer), TypeDependencyScanner.Of(typeof(FloodState)));

        static int LayerOf(Type type) =>
            type.Namespace is { } name && name.StartsWith("FloodActors.", StringComparison.Ordinal)
                ? Array.IndexOf(Folders, name["FloodActors.".Length..]) : 0;
    }

    [Fact]
    public void Each_feature_uses_only_the_internal_types_of_earlier_features()
    {
        var core = typeof(Flood).Assembly;
        var upwards =
            from type in core.GetTypes()
            where LayerOf(type) >= 0
            from used in TypeDependencyScanner.Of(type)
            where used.Assembly == core && !used.IsVisible && LayerOf(used) > LayerOf(type)
            select $"{type} uses {used}";
        Assert.Empty(upwards.Distinct());
        Assert.All(Features, name => Assert.Contains(core.GetTypes(), type => type.Namespace == $"FloodActors.{name}"));

        static int LayerOf(Type type) => Array.FindIndex(Features, name => type.Namespace == $"FloodActors.{name}");
    }

    [Fact]
    public void Other_folders_reach_the_features_only_through_FloodServices()
    {
        var core = Path.Combine(Sources, "FloodActors");
        var names = Features.Select(name => name.Split('.')[0]).Distinct().ToList();
        var mention = new Regex($@"^using FloodActors\.({string.Join('|', names)})\b", RegexOptions.Multiline);
        var users = Directory.EnumerateFiles(core, "*.cs", SearchOption.AllDirectories)
            .Where(file => mention.IsMatch(File.ReadAllText(file)))
            .Select(file => Path.GetRelativePath(core, file).Split('/', '\\')[0]);
        // Api holds FloodServices and the features' public methods.
        Assert.Equal(["Api"], users.Except(names));
    }

    [Fact]
    public void Architecture_docs_list_the_folders_in_layer_order()
    {
        var page = File.ReadAllText(Path.Combine(Sources, "..", "docs/internals/architecture.md"));
        var table = page[page.IndexOf("## The folders of the protocol", StringComparison.Ordinal)..];
        table = table[..table.IndexOf("\n## ", 3, StringComparison.Ordinal)];
        Assert.Equal(
            Folders,
            Regex.Matches(table, @"^\| `(\w+)` \|", RegexOptions.Multiline).Select(row => row.Groups[1].Value));
    }

    [Fact]
    public void Protocol_code_uses_no_clock_threads_or_randomness_directly()
    {
        string[] foreign = [
            "DateTime.Now", "DateTime.UtcNow", "DateTimeOffset.UtcNow", "Stopwatch", "Environment.TickCount",
            "Task.Run", "new Thread(", "Random.Shared", "new Random(", "Guid.NewGuid"];
        foreach (var file in FilesOfTheProtocol())
        {
            var text = File.ReadAllText(file);
            foreach (var name in foreign)
                Assert.False(text.Contains(name, StringComparison.Ordinal), $"{file} uses {name}");
        }
    }

    private static IEnumerable<string> FilesOfTheProtocol()
    {
        var built = $"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}";
        return Directory.EnumerateFiles(
            Path.Combine(Sources, "FloodActors.Protocol"), "*.cs", SearchOption.AllDirectories)
            .Where(file => !file.Contains(built, StringComparison.Ordinal));
    }

    private static IEnumerable<string> References(string project) =>
        XDocument.Load(Path.Combine(Sources, project, $"{project}.csproj")).Descendants("ProjectReference")
            .Select(reference =>
                Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/'))).Order();
}
