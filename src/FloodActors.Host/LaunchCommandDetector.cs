using System.Text.RegularExpressions;

namespace FloodActors.Host;

/// <summary>Determines how the user started this program, so that suggested commands work as printed.</summary>
internal static partial class LaunchCommandDetector
{
    private const string Tool = "flood";
    private const string Assembly = "FloodActors.Host";

    /// <summary>
    /// The command that starts this program the way the user did, such as <c>flood</c> or <c>dotnet flood</c>.
    /// </summary>
    public static string Command { get; } = Of(
        Environment.ProcessPath, AppContext.BaseDirectory, Environment.CurrentDirectory);

    /// <summary>Replaces <c>flood</c> at the start of each example command with <see cref="Command"/>.</summary>
    public static string In(string text) => Tool == Command ? text : Word().Replace(text, Command);

    /// <param name="processPath">The running executable.</param>
    /// <param name="baseDirectory">The directory of the program's files.</param>
    /// <param name="currentDirectory">The user's working directory.</param>
    public static string Of(string? processPath, string baseDirectory, string currentDirectory)
    {
        var started = Path.GetFileNameWithoutExtension(processPath ?? Tool);
        if (started.Equals(Tool, StringComparison.OrdinalIgnoreCase)) return Tool;
        if (ProjectOf(baseDirectory) is { } project)
        {
            var path = Quoted(Path.GetRelativePath(currentDirectory, project));
            return $"dotnet run --project {path} -c {Configuration(baseDirectory)} --";
        }
        // The program runs from a NuGet package, either as a local tool or through dnx.
        if (Segments(baseDirectory).Contains(Assembly, StringComparer.OrdinalIgnoreCase))
            return HasManifest(currentDirectory) ? $"dotnet {Tool}" : $"dnx {Assembly}";
        return started.Equals("dotnet", StringComparison.OrdinalIgnoreCase)
            ? $"dotnet {Quoted(Path.Combine(baseDirectory, $"{Assembly}.dll"))}"
            : Quoted(processPath ?? Tool);
    }

    /// <summary>
    /// Returns the project directory if the program runs from PROJECT/bin/CONFIGURATION/net11.0, otherwise null.
    /// </summary>
    private static string? ProjectOf(string baseDirectory)
    {
        var bin = Path.GetFullPath(Path.Combine(baseDirectory, "..", ".."));
        var project = Path.GetDirectoryName(bin);
        return Path.GetFileName(bin) == "bin" && project is not null
            && File.Exists(Path.Combine(project, $"{Assembly}.csproj"))
            ? project
            : null;
    }

    /// <summary>Returns true if a tool manifest in this directory or an ancestor lists the program.</summary>
    private static bool HasManifest(string directory)
    {
        for (var at = directory; at is not null; at = Path.GetDirectoryName(at))
        {
            foreach (var folder in new[] { at, Path.Combine(at, ".config") })
            {
                var manifest = Path.Combine(folder, "dotnet-tools.json");
                if (File.Exists(manifest) && NamesProgram(manifest)) return true;
            }
        }
        return false;
    }

    private static bool NamesProgram(string manifest)
    {
        try
        {
            return File.ReadAllText(manifest).Contains($"\"{Assembly}\"", StringComparison.OrdinalIgnoreCase);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Treat an unreadable manifest as absent, because dotnet could not have used it either.
            return false;
        }
    }

    private static string Configuration(string baseDirectory) => Segments(baseDirectory)[^2];

    private static string[] Segments(string path) => path.Split(['/', '\\'], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Quotes a path or name that contains spaces.</summary>
    public static string Quoted(string path) => path.Contains(' ', StringComparison.Ordinal) ? $"\"{path}\"" : path;

    [GeneratedRegex(@"(?<=^|\| )flood\b", RegexOptions.Multiline)]
    private static partial Regex Word();
}
