using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FloodActors.Packages.Tests;

/// <summary>The projects and the version of the repository.</summary>
internal static class RepositoryLayout
{
    /// <summary>
    /// The build configuration, Debug or Release. Only this configuration can be packed without a rebuild.
    /// </summary>
    public static string Configuration { get; } =
        typeof(RepositoryLayout).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;

    /// <summary>Every project under <c>src</c> that is packed.</summary>
    public static IReadOnlyList<SourceProject> Packages { get; } =
        Directory.GetFiles(Repository.PathOf("src"), "*.csproj", SearchOption.AllDirectories)
            .Select(path => new SourceProject(path)).Where(project => project.IsPackable)
            .OrderBy(project => project.Name, StringComparer.Ordinal).ToList();

    public static IReadOnlyList<SourceProject> Libraries { get; } = Packages.Where(project => !project.IsTool).ToList();

    /// <summary>The version of all packages.</summary>
    public static string Version { get; } =
        XDocument.Load(Repository.PathOf("src/Directory.Build.props")).Descendants("Version").Single().Value;
}

/// <summary>A project file and its packaging properties.</summary>
internal sealed class SourceProject(string path)
{
    private readonly XDocument _project = XDocument.Load(path);

    public string Name { get; } = Path.GetFileNameWithoutExtension(path);

    public string Id => Property("PackageId") ?? Name;

    public bool IsPackable => Property("IsPackable") != "false";

    public bool IsTool => Property("PackAsTool") == "true";

    public string Folder { get; } = Path.GetDirectoryName(path)!;

    /// <summary>The project's direct package and project references, excluding private assets.</summary>
    public IEnumerable<string> References => _project.Descendants()
        .Where(e => e.Name.LocalName is "PackageReference" or "ProjectReference")
        .Where(e => (e.Attribute("PrivateAssets")?.Value ?? e.Element("PrivateAssets")?.Value) != "all")
        .Select(e => Regex.Replace(e.Attribute("Include")!.Value, @"^.*/|\.csproj$", ""));

    public override string ToString() => Name;

    private string? Property(string name) => _project.Descendants(name).FirstOrDefault()?.Value;
}
