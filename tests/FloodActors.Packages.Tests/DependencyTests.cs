using System.Xml.Linq;

namespace FloodActors.Packages.Tests;

/// <summary>Checks the dependencies that each package declares.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class DependencyTests(NuGetFeedFixture packages)
{
    [Fact]
    public void Package_dependencies_equal_the_project_references() =>
        Assert.All(packages.Libraries, package =>
            Assert.Equal(
                package.Project.References.Order(StringComparer.Ordinal),
                package.Dependencies.Keys.Order(StringComparer.Ordinal)));

    [Fact]
    public void Package_requires_the_minimum_versions_that_it_is_built_against()
    {
        var central = XDocument.Load(Repository.PathOf("Directory.Packages.props")).Descendants("PackageVersion")
            .ToDictionary(e => e.Attribute("Include")!.Value, e => e.Attribute("Version")!.Value);
        // The project files give the reasons for these lower minimums.
        central["Microsoft.EntityFrameworkCore.Relational"] = "10.0.0";
        central["Microsoft.Extensions.Hosting"] = "11.0.0";
        Assert.All(packages.Libraries, package => Assert.All(package.Dependencies, dependency =>
            Assert.Equal(
                Plain(central.GetValueOrDefault(dependency.Key, RepositoryLayout.Version)), Plain(dependency.Value))));

        static string Plain(string range) => range.Replace(" ", "", StringComparison.Ordinal).Trim('[', ']');
    }

    [Fact]
    public void Akka_dependencies_exclude_version_1_6_and_its_previews() =>
        Assert.All(
            packages.Libraries.SelectMany(package => package.Dependencies)
                .Where(dependency => dependency.Key.StartsWith("Akka", StringComparison.Ordinal)),
            dependency => Assert.EndsWith(", 1.5.9999]", dependency.Value, StringComparison.Ordinal));

    [Fact]
    public void Package_that_uses_internals_of_another_pins_its_exact_version()
    {
        var friends = packages.Libraries
            .SelectMany(package =>
                package.Assemblies.SelectMany(package.Friends).Select(friend => (User: friend, Used: package.Id)))
            .Join(
                packages.Libraries, pair => pair.User, package => package.Project.Name,
                (pair, package) => (Package: package, pair.Used))
            .Where(pair => pair.Package.Dependencies.ContainsKey(pair.Used)).ToList();
        Assert.NotEmpty(friends);
        Assert.All(
            friends, pair => Assert.Equal($"[{RepositoryLayout.Version}]", pair.Package.Dependencies[pair.Used]));
    }
}
