using System.Text.Json;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FloodActors.Packages.Tests;

/// <summary>Checks THIRD-PARTY-NOTICES.md against the restored NuGet packages, both direct and transitive.</summary>
public sealed partial class LicenceTests
{
    private const string Approve = "FLOOD_APPROVE_LICENCES";
    private const string Used = "## Packages that the libraries need and the CLI contains";
    private const string Development = "## Packages that only build, test and measure";
    private const string Texts = "## Licences";

    /// <summary>
    /// Packages whose nuspec gives a file or URL instead of an SPDX expression. Each licence was looked up manually in
    /// that file or in the repository at that URL.
    /// </summary>
    private static readonly Dictionary<string, string> s_lookedUp = new()
    {
        // LICENSE.md in github.com/somdoron/AsyncIO.
        ["AsyncIO"] = "MPL-2.0",
        // License.md in the package.
        ["CommandLineParser"] = "MIT",
        // LICENSE.md in each of the three packages. The first two also offer commercial licences.
        ["Hangfire.Core"] = "LGPL-3.0-or-later",
        ["Hangfire.NetCore"] = "LGPL-3.0-or-later",
        ["Hangfire.PostgreSql"] = "LGPL-3.0",
        // LICENSE in github.com/akkadotnet/Hyperion is the Apache 2.0 text, unchanged since its first commit.
        ["Hyperion"] = "Apache-2.0",
        // LICENSE in github.com/MiloszKrajewski/K4os.Compression.LZ4, and in K4os.Hash.xxHash of the same author.
        ["K4os.Compression.LZ4"] = "MIT",
        ["K4os.Compression.LZ4.Streams"] = "MIT",
        ["K4os.Hash.xxHash"] = "MIT",
        // LICENSE in the package.
        ["LightningDB"] = "OLDAP-2.8",
        // LICENSE.txt in the package, which permits use for development and tests.
        ["Microsoft.Data.SqlClient.SNI.runtime"] = "Microsoft Software License Terms",
        // LICENSE.TXT in the package.
        ["Microsoft.DotNet.PlatformAbstractions"] = "MIT",
        // LICENSE in the package, which permits any number of copies to be installed and used.
        ["Microsoft.Identity.Client.NativeInterop"] = "Microsoft Software License Terms",
        // COPYING.LESSER in github.com/zeromq/netmq, which adds an exception for linking.
        ["NetMQ"] = "LGPL-3.0 with a linking exception",
        // LICENSE.txt in the package.
        ["SQLite"] = "Public domain",
        // license.txt of github.com/xunit/xunit: "Licensed under the Apache License, Version 2.0".
        ["xunit.abstractions"] = "Apache-2.0",
    };

    private static readonly string s_file = Repository.PathOf("THIRD-PARTY-NOTICES.md");

    private static readonly string[] s_projects = [.. new[] { "src", "tests", "bench" }
        .SelectMany(
            folder => Directory.GetFiles(Repository.PathOf(folder), "*.csproj", SearchOption.AllDirectories))
        .Select(project => Path.GetDirectoryName(project)!)];

    [Fact]
    public void Notices_file_lists_the_licence_of_every_package()
    {
        var all = s_projects.Where(IsRestored).SelectMany(Restored).ToList();
        var used = Lines(all.Where(package => package.InSource));
        var development = Lines(all.Where(package => !all.Any(other => other.InSource && other.Id == package.Id)));
        if (Environment.GetEnvironmentVariable(Approve) is { Length: > 0 }) Write(used, development);

        var written = File.ReadAllText(s_file).ReplaceLineEndings("\n");
        var missing = used.Except(Table(written, Used, Development))
            .Concat(development.Except(Table(written, Development, Texts))).ToList();
        // Stale entries can be detected only if every project is restored, as in CI.
        var stale = s_projects.All(IsRestored)
            ? Table(written, Used, Texts).Except(used.Concat(development)).ToList()
            : [];
        var changes = missing.Select(line => $"+ {line}").Concat(stale.Select(line => $"- {line}"));
        Assert.True(
            missing.Count + stale.Count == 0,
            $"THIRD-PARTY-NOTICES.md does not agree with the restored packages:\n{string.Join('\n', changes)}\n\n"
            + "Look at the licences; if they suit, write the file anew and commit it:\n  dotnet restore && "
            + $"{Approve}=1 dotnet test tests/FloodActors.Packages.Tests --filter {nameof(LicenceTests)}");
    }

    [Fact]
    public void Notices_file_contains_the_licence_text_of_every_redistributed_package()
    {
        var written = File.ReadAllText(s_file).ReplaceLineEndings("\n");
        Assert.All(
            Table(written, Used, Development).Select(line => line.Split('|')[2].Trim()).Distinct(),
            licence =>
                Assert.Contains(
                    $"\n### {licence}\n", written[written.IndexOf(Texts, StringComparison.Ordinal)..],
                    StringComparison.Ordinal));
    }

    private static bool IsRestored(string project) => File.Exists(AssetsOf(project));

    private static string AssetsOf(string project) => Path.Combine(project, "obj", "project.assets.json");

    private static IEnumerable<(string Id, string Licence, string Owner, bool InSource)> Restored(string project)
    {
        using var assets = JsonDocument.Parse(File.ReadAllText(AssetsOf(project)));
        var caches = assets.RootElement.GetProperty("packageFolders").EnumerateObject().Select(folder => folder.Name)
            .ToList();
        foreach (var library in assets.RootElement.GetProperty("libraries").EnumerateObject().Where(library =>
            library.Value.GetProperty("type").GetString() == "package"))
        {
            var id = library.Name.Split('/')[0];
            var path = library.Value.GetProperty("path").GetString()!;
            var nuspec = caches.Select(cache => Path.Combine(cache, path, $"{id.ToLowerInvariant()}.nuspec"))
                .First(File.Exists);
            var metadata = XDocument.Load(nuspec).Root!.Elements().Single();
            var licence = Element("license") is { } element && element.Attribute("type")?.Value == "expression"
                ? element.Value
                : s_lookedUp.GetValueOrDefault(
                    id, $"unknown: {nuspec} names no SPDX licence; look it up and add it to {nameof(s_lookedUp)}");
            yield return (id, licence, (Element("copyright") ?? Element("authors"))!.Value.Trim(), project.StartsWith(
                Repository.PathOf("src"), StringComparison.Ordinal));

            XElement? Element(string name) =>
                metadata.Elements().FirstOrDefault(e => e.Name.LocalName == name && e.Value.Trim().Length > 0);
        }
    }

    /// <summary>
    /// Returns one table row per package and licence. A package whose versions differ in licence gets several.
    /// </summary>
    private static List<string> Lines(IEnumerable<(string Id, string Licence, string Owner, bool InSource)> packages) =>
        packages
            .GroupBy(package => (package.Id, package.Licence))
            .OrderBy(group => group.Key.Id, StringComparer.OrdinalIgnoreCase)
            .Select(group => $"| {group.Key.Id} | {group.Key.Licence} | {Owners(group.Select(p => p.Owner))} |")
            .ToList();

    private static string Owners(IEnumerable<string> owners) =>
        string.Join("; ", owners.Distinct().Order(StringComparer.Ordinal));

    private static List<string> Table(string written, string heading, string next) =>
        Row().Matches(Between(written, heading, next))
            .Select(match => match.Value)
            .Where(line =>
                !line.StartsWith("|---", StringComparison.Ordinal)
                && !line.StartsWith("| Package |", StringComparison.Ordinal))
            .ToList();

    private static string Between(string text, string start, string end) =>
        text[text.IndexOf(start, StringComparison.Ordinal)..text.IndexOf(end, StringComparison.Ordinal)];

    private static void Write(List<string> used, List<string> development)
    {
        Assert.True(
            s_projects.All(IsRestored),
            "Restore the whole solution first: packages of the other projects are not known.");
        const string header = "| Package | Licence | Copyright |\n|---|---|---|\n";
        var written = File.ReadAllText(s_file).ReplaceLineEndings("\n");
        var begin = written[..written.IndexOf(Used, StringComparison.Ordinal)];
        var texts = written[written.IndexOf(Texts, StringComparison.Ordinal)..];
        File.WriteAllText(
            s_file,
            $"{begin}{Used}\n\n{header}{string.Join('\n', used)}\n\n"
            + $"{Development}\n\n{header}{string.Join('\n', development)}\n\n{texts}");
    }

    [GeneratedRegex(@"^\|.*$", RegexOptions.Multiline)]
    private static partial Regex Row();
}
