namespace FloodActors.Hosting.Admin;

/// <summary>Locates the per-user data folder, which holds the admin sockets and the input history.</summary>
internal static class UserDataFolder
{
    /// <summary>
    /// Returns one of the user's special folders, or an empty string without a home directory. Tests replace this
    /// function on Windows and macOS, where no environment variable redirects those folders.
    /// </summary>
    public static Func<Environment.SpecialFolder, string> ResolveSpecialFolder { get; set; } =
        folder => Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);

    /// <summary>Returns the path of an entry in the data folder, or null if the user has no home directory.</summary>
    public static string? PathOf(string name)
    {
        var home = ResolveSpecialFolder(Environment.SpecialFolder.LocalApplicationData);
        return home.Length == 0 ? null : Path.Combine(home, "flood", name);
    }

    /// <summary>Creates a folder and any missing parents with owner-only permissions.</summary>
    public static void CreateFolder(string path)
    {
        if (Directory.Exists(path)) return;
        if (Path.GetDirectoryName(path) is { Length: > 0 } above) CreateFolder(above);
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
        else Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }
}
