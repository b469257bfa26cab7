using System.Diagnostics;
using System.Text;

namespace FloodActors.Compatibility;

/// <summary>Runs <c>dotnet</c>, or a program, as a user would.</summary>
internal static class Dotnet
{
    /// <summary>Ends a program that hangs, so that a test fails instead of never ending.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(5);

    /// <summary>Runs a command that must succeed.</summary>
    /// <returns>What it printed.</returns>
    public static Task<string> RunAsync(
        string folder, string packageCache, string program, params string[] arguments) =>
        RunAsync(s_patience, folder, packageCache, program, arguments);

    /// <inheritdoc cref="RunAsync(string, string, string, string[])"/>
    public static async Task<string> RunAsync(
        TimeSpan patience, string folder, string packageCache, string program, params string[] arguments)
    {
        var (exitCode, output) = await TryRunAsync(patience, folder, packageCache, program, arguments);
        Assert.True(exitCode == 0, $"{program} {string.Join(' ', arguments)} ended with {exitCode}:\n{output}");
        return output;
    }

    /// <summary>Runs a command that may fail.</summary>
    /// <returns>Its exit code and what it printed.</returns>
    public static Task<(int ExitCode, string Output)> TryRunAsync(
        string folder, string packageCache, string program, params string[] arguments) =>
        TryRunAsync(s_patience, folder, packageCache, program, arguments);

    private static async Task<(int ExitCode, string Output)> TryRunAsync(
        TimeSpan patience, string folder, string packageCache, string program, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        // What the test runner's own MSBuild has set is not for another one.
        foreach (var name in start.Environment.Keys.Where(
            name => name.StartsWith("MSBuild", StringComparison.OrdinalIgnoreCase)).ToList())
            start.Environment.Remove(name);
        start.Environment["NUGET_PACKAGES"] = packageCache;
        // MSBuild's nodes must not outlive the command: they would hold on to its output and its folder.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        // Most of the time of a small build goes into starting: one compiler serves all, and nothing profiles itself.
        start.Environment["UseSharedCompilation"] = "true";
        start.Environment["DOTNET_TieredPGO"] = "0";

        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        var output = new StringBuilder();
        process.OutputDataReceived += Collect;
        process.ErrorDataReceived += Collect;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        using var timeout = new CancellationTokenSource(patience);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{program} {string.Join(' ', arguments)} did not end within {patience}:\n{output}");
        }
        return (process.ExitCode, output.ToString());

        void Collect(object _, DataReceivedEventArgs line)
        {
            lock (output) output.AppendLine(line.Data);
        }
    }
}
