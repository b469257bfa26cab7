using System.Diagnostics;
using System.Text;

namespace FloodActors.Compatibility;

/// <summary>Runs <c>dotnet</c> or another program as a child process, as a user would.</summary>
public static class Dotnet
{
    /// <summary>A program that runs longer than this is killed, so that the test fails instead of hanging.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(9);

    /// <summary>The folder into which the user's own builds restore packages.</summary>
    public static string UserPackageCache { get; } = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

    /// <summary>Runs a command and throws unless it succeeds.</summary>
    /// <returns>The combined stdout and stderr.</returns>
    public static Task<string> RunAsync(
        string folder, string packageCache, string program, params string[] arguments) =>
        RunAsync(s_timeout, folder, packageCache, program, arguments);

    /// <inheritdoc cref="RunAsync(string, string, string, string[])"/>
    public static async Task<string> RunAsync(
        TimeSpan timeout, string folder, string packageCache, string program, params string[] arguments)
    {
        var (exitCode, output) = await TryRunAsync(timeout, folder, packageCache, program, arguments);
        return exitCode == 0 ? output : throw new InvalidOperationException(
            $"{program} {string.Join(' ', arguments)} ended with {exitCode}:\n{output}");
    }

    /// <summary>Runs a command that may fail.</summary>
    /// <returns>The exit code and the combined stdout and stderr.</returns>
    public static Task<(int ExitCode, string Output)> TryRunAsync(
        string folder, string packageCache, string program, params string[] arguments) =>
        TryRunAsync(s_timeout, folder, packageCache, program, arguments);

    /// <inheritdoc cref="TryRunAsync(string, string, string, string[])"/>
    public static async Task<(int ExitCode, string Output)> TryRunAsync(
        TimeSpan timeout, string folder, string packageCache, string program, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        // The test runner's MSBuild variables must not leak into a child MSBuild.
        foreach (var name in start.Environment.Keys.Where(
            name => name.StartsWith("MSBuild", StringComparison.OrdinalIgnoreCase)).ToList())
            start.Environment.Remove(name);
        start.Environment["NUGET_PACKAGES"] = packageCache;
        // MSBuild nodes must not outlive the command, or they would keep its output pipes and folder open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        // Startup dominates a small build, so share the compiler server and disable profile-guided optimization.
        start.Environment["UseSharedCompilation"] = "true";
        start.Environment["DOTNET_TieredPGO"] = "0";

        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        var output = new StringBuilder();
        using var deadline = new CancellationTokenSource(timeout);
        try
        {
            await foreach (var line in process.ReadAllLinesAsync(deadline.Token)) output.AppendLine(line.Content);
            await process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException(
                $"{program} {string.Join(' ', arguments)} did not end within {timeout}:\n{output}");
        }
        return (process.ExitCode, output.ToString());
    }
}
