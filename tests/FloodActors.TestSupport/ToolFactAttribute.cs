namespace FloodActors;

/// <summary>
/// Marks a test that needs an external program, such as Node.js. If the program is missing, the test is skipped and
/// says what to install. With <c>CI=true</c>, the test runs and fails instead.
/// </summary>
public sealed class ToolFactAttribute : FactAttribute
{
    public ToolFactAttribute(string program, bool needsLinux = false) =>
        Skip = ExternalProgramLocator.WhySkipped(program, needsLinux);
}

/// <inheritdoc cref="ToolFactAttribute"/>
public sealed class ToolTheoryAttribute : TheoryAttribute
{
    public ToolTheoryAttribute(string program, bool needsLinux = false) =>
        Skip = ExternalProgramLocator.WhySkipped(program, needsLinux);
}

/// <summary>Locates the external programs that tests use.</summary>
public static class ExternalProgramLocator
{
    private static readonly Dictionary<string, string> s_packages = new()
    {
        ["curl"] = "curl 7.82 or later",
        ["gcc"] = "gcc (Debian: gcc libc6-dev)",
        ["node"] = "Node.js 26 or later, with npm",
        ["nginx"] = "nginx (Debian: nginx-light)",
        ["openssl"] = "openssl",
        ["promtool"] = "promtool (Debian: prometheus)",
        ["redis-server"] = "redis-server",
        ["sqlite3"] = "sqlite3",
    };

    /// <summary>True in CI, where a missing program must fail its tests instead of skipping them.</summary>
    public static bool IsRequired => Environment.GetEnvironmentVariable("CI") == "true";

    /// <summary>The path of a program, or null if it is not installed.</summary>
    public static string? Find(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin")
            .SelectMany(folder => new[] { Path.Combine(folder, program), Path.Combine(folder, program + ".exe") })
            .FirstOrDefault(File.Exists);

    public static string? WhySkipped(string program, bool needsLinux = false) =>
        needsLinux && !OperatingSystem.IsLinux() ? "This test needs Linux."
        : Find(program) is null && !IsRequired
            ? $"This test runs '{program}', which is not installed: install {s_packages[program]}."
            : null;
}
