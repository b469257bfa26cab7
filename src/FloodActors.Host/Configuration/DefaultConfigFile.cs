using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Configuration;

/// <summary>
/// Finds the configuration file to use without <c>--config</c>: the user's file, or else the machine-wide file. If
/// neither exists, the built-in defaults apply.
/// </summary>
internal static class DefaultConfigFile
{
    private const string Name = "flood.conf";

    /// <summary>Returns the path, or null if neither file exists.</summary>
    public static string? Find() => Find(
        UserDataFolder.ResolveSpecialFolder(Environment.SpecialFolder.ApplicationData),
        OperatingSystem.IsWindows()
            ? Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData)
            : "/etc");

    /// <param name="user">The user's configuration directory; empty if the user has no home directory.</param>
    /// <param name="machine">The machine-wide configuration directory.</param>
    public static string? Find(string user, string machine) =>
        new[] { user, machine }.Where(folder => folder.Length > 0)
            .Select(folder => Path.Combine(folder, "flood", Name)).FirstOrDefault(File.Exists);
}
