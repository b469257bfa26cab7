using System.Diagnostics;
using System.Reflection;
using Xunit.Sdk;

namespace FloodActors.Host.Tests;

/// <summary>Tests the program's behaviour when its standard streams are closed, full or not read.</summary>
[Trait("Tier", "Integration")]
public sealed class BrokenStandardStreamTests
{
    [Theory]
    [InlineData("run --json")]
    [InlineData("run")]
    public async Task Idle_node_exits_when_the_reader_closes_standard_output(string arguments)
    {
        using var process = Process.Start(CliProcessRunner.Command(arguments.Split(' ')))!;
        var state = arguments.EndsWith("--json", StringComparison.Ordinal)
            ? process.StandardOutput
            : process.StandardError;
        Assert.Contains("listening", await state.ReadLineAsync(), StringComparison.Ordinal);
        process.StandardOutput.Close();
        Assert.Equal(ExitCodes.ReaderGone, await WaitForExit(process));
        Assert.Equal("", await process.StandardError.ReadToEndAsync());
    }

    [Theory]
    [InlineData("run", ">/dev/full", ExitCodes.Failed, "standard output cannot be written: No space left on device")]
    [InlineData("run --json", ">/dev/full", ExitCodes.Failed,
        "standard output cannot be written: No space left on device")]
    [InlineData("--help", ">/dev/full", ExitCodes.Failed, "standard output cannot be written: No space left on device")]
    [InlineData("simulate --nodes 10", ">/dev/full", ExitCodes.Failed,
        "standard output cannot be written: No space left on device")]
    [InlineData("demo --nodes 1 --messages 1", ">/dev/full", ExitCodes.Failed,
        "standard output cannot be written: No space left on device")]
    [InlineData("run", ">&-", ExitCodes.Usage, "standard output is closed")]
    [InlineData("run --json", ">&-", ExitCodes.Usage, "standard output is closed")]
    [InlineData("--version", ">&-", ExitCodes.Failed, "standard output cannot be written")]
    public async Task Unwritable_output_fails_with_a_one_line_error(string arguments, string redirection,
        int exitCode, string expected)
    {
        using var process = Shell($"exec \"$@\" {redirection}", arguments.Split(' '));
        // Send /stats so that the node tries to write to its standard output.
        await process.StandardInput.WriteLineAsync("/stats");
        process.StandardInput.Close();
        Assert.Equal(exitCode, await WaitForExit(process));
        var error = await process.StandardError.ReadToEndAsync();
        var lines = error.TrimEnd().Split('\n').Where(line => !line.StartsWith("* ", StringComparison.Ordinal));
        Assert.Contains(expected, Assert.Single(lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("</", "standard input cannot be read")]
    [ClosedInputData]
    public async Task Node_keeps_running_without_a_readable_standard_input(string redirection, string expected)
    {
        await using var hub = await NodeProcess.Start("hub");
        using var process = Shell(
            $"exec \"$@\" {redirection} >/dev/null", ["run", "--name", "mute", "--peer", hub.Address]);
        await hub.Connected("mute");
        await Signal(process, "TERM");
        Assert.Equal(ExitCodes.Done, await WaitForExit(process));
        Assert.Contains(expected, await process.StandardError.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Standard_output_and_error_can_share_a_file()
    {
        var path = Path.GetTempFileName();
        try
        {
            using var process = Shell(
                $"exec \"$@\" >{path} 2>&1",
                ["run", "--peer", $"127.0.0.1:{FreePort.Next()}", "--config", "hocon/one-node.conf", "--port", "0"]);
            await process.StandardInput.WriteLineAsync("a line\n/stats\n/quit");
            Assert.Equal(ExitCodes.Done, await WaitForExit(process));
            var lines = await File.ReadAllLinesAsync(path);
            Assert.StartsWith("* listening on ", lines[0], StringComparison.Ordinal);
            Assert.Contains(lines, line => line.Contains("| appended ", StringComparison.Ordinal));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public async Task SIGTERM_stops_a_node_whose_output_is_blocked()
    {
        using var process = Process.Start(CliProcessRunner.Command(["run", "--json"]))!;
        // Read only the first line, which shows that the node is running.
        Assert.Contains("listening", await process.StandardOutput.ReadLineAsync(), StringComparison.Ordinal);
        // Write more than the pipe and the node's buffer can hold. Writing stops when the node exits.
        var line = new string('x', 100_000);
        var typing = Task.Run(() =>
        {
            try
            {
                for (var i = 0; i < 200; i++) process.StandardInput.WriteLine($"{i} {line}");
            }
            catch (IOException)
            {
                // The node has exited.
            }
        });
        var seen = 0L;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        // The output is blocked once the node stops using CPU time.
        for (var still = 0; still < 5; await timer.WaitForNextTickAsync())
        {
            process.Refresh();
            var used = process.TotalProcessorTime.Ticks / TimeSpan.TicksPerMillisecond / 50;
            still = used == seen && used > 0 ? still + 1 : 0;
            seen = used;
        }
        await Signal(process, "TERM");
        Assert.Equal(ExitCodes.Done, await WaitForExit(process));
        await typing;
    }

    [Fact]
    public async Task SIGTERM_terminates_a_node_that_is_still_starting()
    {
        // A FIFO as the configuration file blocks startup indefinitely.
        using var directory = new TempFolder();
        var pipe = directory.PathOf("endless.conf");
        using (var make = Process.Start("mkfifo", [pipe])) await make.WaitForExitAsync();
        using var process = Process.Start(CliProcessRunner.Command(["run", "--config", pipe]))!;
        // Opening the FIFO for writing returns once the node has opened it for reading.
        await using var writer = await Task.Run(() => new FileStream(pipe, FileMode.Open, FileAccess.Write));
        await Signal(process, "TERM");
        Assert.Equal(128 + 15, await WaitForExit(process));
    }

    private static Process Shell(string script, string[] arguments)
    {
        var command = CliProcessRunner.Command(arguments);
        var start = new ProcessStartInfo("sh", ["-c", script, "sh", command.FileName, .. command.ArgumentList])
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
            WorkingDirectory = AppContext.BaseDirectory,
        };
        return Process.Start(start)!;
    }

    private static async Task Signal(Process process, string signal)
    {
        using var kill = Process.Start("kill", [$"-{signal}", $"{process.Id}"]);
        await kill.WaitForExitAsync();
    }

    private static async Task<int> WaitForExit(Process process)
    {
        using var timeout = TestTimeouts.Limit();
        try
        {
            await process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail("The process did not exit.");
        }
        return process.ExitCode;
    }

    /// <summary>
    /// The case of a closed standard input. It is skipped if the runtime then fails before it runs any managed code, as
    /// .NET 11.0.0 and 11.0.1 do.
    /// </summary>
    private sealed class ClosedInputDataAttribute : DataAttribute
    {
        private static readonly Lazy<bool> s_runtimeFails = new(() =>
        {
            if (OperatingSystem.IsWindows()) return false;
            using var process = Shell("exec \"$@\" <&- >/dev/null", ["--version"]);
            return process.StandardError.ReadToEnd().StartsWith("Failed to create CoreCLR", StringComparison.Ordinal);
        });

        public override string? Skip =>
            s_runtimeFails.Value ? "This runtime starts no program whose standard input is closed." : null;

        public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [["<&-", ""]];
    }
}
