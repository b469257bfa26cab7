using System.Diagnostics;
using System.Text.RegularExpressions;

namespace FloodActors.Benchmarks.Support;

/// <summary>A third-party system that a benchmark compares with. It must be installed separately.</summary>
/// <param name="Name">The name of the program or library.</param>
/// <param name="Version">The installed version, or null if the software is not installed.</param>
/// <param name="Remark">A caveat, such as "an old release", that reports print after the version.</param>
public sealed partial record ThirdPartySoftware(string Name, string? Version, string Remark = "")
{
    public bool IsInstalled => Version is not null;

    /// <summary>Returns the path of a program on the PATH or in the given folders, or null.</summary>
    public static string? Find(string program, params string[] folders) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin").Concat(folders)
            .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);

    /// <summary>Asks a program for its version. A null path means that the program is not installed.</summary>
    public static ThirdPartySoftware Of(string name, string? path, string versionArgument)
    {
        if (path is null) return new ThirdPartySoftware(name, null);
        var run = Process.RunAndCaptureText(path, [versionArgument]);
        return new ThirdPartySoftware(name, VersionIn(run.StandardOutput));
    }

    public static string VersionIn(string text) =>
        VersionPattern().Match(text) is { Success: true } match ? match.Value : "of an unknown version";

    /// <summary>
    /// Returns a report footnote that names the version behind a table row, or says that the row was skipped because
    /// the software is not installed.
    /// </summary>
    public string Note(string row) => IsInstalled
        ? $"`{row}` is {Name} {Version}{Remark}."
        : $"`{row}` was skipped because {Name} is not installed.";

    // A version of PostgreSQL has only two parts.
    [GeneratedRegex(@"\d+\.\d+\.\d+|(?<=\(PostgreSQL\) )\d+\.\d+")]
    private static partial Regex VersionPattern();
}
