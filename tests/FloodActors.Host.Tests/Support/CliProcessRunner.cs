using System.Diagnostics;

namespace FloodActors.Host.Tests;

/// <summary>Runs the built <c>flood</c> CLI as a process.</summary>
internal static class CliProcessRunner
{
    /// <param name="arguments">The command-line arguments.</param>
    /// <param name="program">The path of another release's program, or null for the current build.</param>
    public static ProcessStartInfo Command(IEnumerable<string> arguments, string? program = null)
    {
        var start = new ProcessStartInfo("dotnet") { RedirectStandardInput = true, RedirectStandardOutput = true,
            RedirectStandardError = true };
        start.ArgumentList.Add(program ?? Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll"));
        foreach (var argument in arguments) start.ArgumentList.Add(argument);
        // An unwritable data directory isolates the test: commands find no unrelated nodes, and nodes leave no files.
        start.Environment["XDG_DATA_HOME"] = $"/dev/null/{Guid.NewGuid():N}";
        start.Environment["XDG_CONFIG_HOME"] = "/dev/null";
        start.Environment.Remove("FLOOD_PEER");
        return start;
    }

    /// <summary>Returns the lines of standard error other than status lines, which start with an asterisk.</summary>
    public static IEnumerable<string> Problems(string error) =>
        error.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith("* ", StringComparison.Ordinal));

    /// <summary>Runs the current build until it exits.</summary>
    public static Task<(int ExitCode, string Out, string Error)> Run(params string[] arguments) =>
        RunOf(null, arguments);

    /// <summary>Runs another release's program, or the current build if null, until it exits.</summary>
    public static Task<(int ExitCode, string Out, string Error)> RunOf(string? program, params string[] arguments) =>
        RunOf(Command(arguments, program), "");

    /// <summary>Runs the current build with the given input and environment variables until it exits.</summary>
    public static Task<(int ExitCode, string Out, string Error)> RunWith(
        string input, Dictionary<string, string> environment, params string[] arguments)
    {
        var start = Command(arguments);
        foreach (var (name, value) in environment) start.Environment[name] = value;
        return RunOf(start, input);
    }

    /// <summary>Runs a command until it exits.</summary>
    public static async Task<(int ExitCode, string Out, string Error)> RunOf(ProcessStartInfo start, string input)
    {
        using var process = Process.Start(start)!;
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        var reading = process.ReadAllTextAsync();
        using var timeout = new CancellationTokenSource(2 * TimeSpan.FromSeconds(TestTimeouts.Seconds));
        try
        {
            await process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            var arguments = string.Join(' ', start.ArgumentList.Skip(1));
            Assert.Fail($"flood {arguments} did not exit: {await reading}");
        }
        var (output, error) = await reading;
        return (process.ExitCode, output, error);
    }
}
