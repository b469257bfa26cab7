namespace FloodActors.Sections;

/// <summary>
/// Interprets <c>flood.store.path</c>: expands <c>~</c>, and treats words such as <c>off</c> as no store. If a file
/// with the literal name already exists, the node keeps using that file.
/// </summary>
internal static class StorePath
{
    private static readonly string[] DisabledWords = ["off", "none", "no", "false", "null"];

    /// <summary>Returns the store file's path, or an empty string for no store.</summary>
    /// <param name="path">The configured value.</param>
    /// <param name="warning">Explains the interpretation if it may be unexpected; otherwise null.</param>
    public static string Resolve(string path, out string? warning)
    {
        warning = null;
        var isDisabled = DisabledWords.Contains(path, StringComparer.OrdinalIgnoreCase);
        if (!isDisabled && path is not ['~', '/' or '\\', ..]) return path;
        if (File.Exists(path))
        {
            warning = $"messages are stored in the existing file {Path.GetFullPath(path)}. "
                + (isDisabled ? "To disable the store, leave the path empty" : "Use the full path, without ~");
            return path;
        }
        if (isDisabled)
        {
            warning = "the store is disabled. Leave the path empty to disable it explicitly, or prefix the path with "
                + "./ to use a file of that name";
            return "";
        }
        var home = Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        return home.Length == 0 ? path : Path.Combine(home, path[2..]);
    }

    /// <summary>
    /// Returns a warning if the path looks like a URI or a connection string, or contains a comment; otherwise null.
    /// The path is still used literally, because an existing store may have that name.
    /// </summary>
    public static string? LikelyMistake(string path)
    {
        const StringComparison IgnoreCase = StringComparison.OrdinalIgnoreCase;
        var compact = path.Replace(" ", "", StringComparison.Ordinal);
        var advice =
            path.StartsWith("file:", IgnoreCase) || path.StartsWith("sqlite:", IgnoreCase)
                ? "Write a plain path, not a URI"
            : compact.Contains("DataSource=", IgnoreCase) || compact.StartsWith("Filename=", IgnoreCase)
                ? "Write a plain path, not a connection string"
            : path.Equals(":memory:", IgnoreCase) ? "For a temporary store in a test, set Flood:Isolated to true"
            : path.Contains(" #", StringComparison.Ordinal) || path.Contains("\t#", StringComparison.Ordinal)
                ? "If the text from # is a comment in an env file, move it to a line of its own"
            : null;
        return advice is null
            ? null : $"the whole value is used as a file name, so the store is '{Path.GetFullPath(path)}'. {advice}";
    }
}
