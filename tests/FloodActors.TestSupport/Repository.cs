using System.Runtime.CompilerServices;

namespace FloodActors.Tests;

/// <summary>Locates the files of the repository that the tests were built in.</summary>
public static class Repository
{
    public static string Root { get; } = Beside("../..");

    /// <summary>Resolves a path relative to the repository's root.</summary>
    public static string PathOf(string path) => Path.GetFullPath(path, Root);

    /// <summary>Resolves a path relative to the folder of the calling source file.</summary>
    public static string Beside(string path, [CallerFilePath] string caller = "") =>
        Path.GetFullPath(path, Path.GetDirectoryName(caller)!);

    /// <summary>Returns the path of the calling source file.</summary>
    public static string ThisFile([CallerFilePath] string caller = "") => caller;
}
