using System.Diagnostics;

namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class FileDescriptorTests
{
    [Theory]
    [InlineData(771, 256, "with flood.max-peers = 256 a node may need 772 (260, and 2 for each peer)")]
    [InlineData(771, 256, "lower flood.max-peers to 255.")]
    [InlineData(772, 256, null)]
    [InlineData(ulong.MaxValue, 65_535, null)]
    public void Limit_too_low_for_max_peers_produces_a_warning_with_the_required_number(ulong limit, int maxPeers,
        string? expected)
    {
        var warning = FileDescriptorLimitCheck.Warning(limit, maxPeers);
        if (expected is null) Assert.Null(warning);
        else Assert.Contains(expected, warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_fails_to_start_when_the_open_file_limit_is_below_the_required_minimum()
    {
        var (exitCode, error) = await RunWithLimit(FileDescriptorLimitCheck.Base - 1, "run");
        Assert.Equal(ExitCodes.Usage, exitCode);
        Assert.Contains(
            "this process may have 259 files open; a node needs 260", Assert.Single(error.TrimEnd().Split('\n')));
    }

    [Fact]
    public async Task Node_without_peers_starts_with_a_warning_at_the_minimum_open_file_limit()
    {
        var (exitCode, error) = await RunWithLimit(FileDescriptorLimitCheck.Base, "run", "--http", "127.0.0.1:0");
        Assert.Equal(ExitCodes.Done, exitCode);
        Assert.Contains(
            "this process may have 260 files open; with flood.max-peers = 256",
            Assert.Single(error.TrimEnd().Split('\n'), line => !line.StartsWith("* ", StringComparison.Ordinal)));
    }

    private static async Task<(int ExitCode, string Error)> RunWithLimit(int limit, params string[] arguments)
    {
        var command = CliProcessRunner.Command(arguments);
        string[] shell = ["-c", $"ulimit -n {limit} && exec \"$@\"", "sh", command.FileName, .. command.ArgumentList];
        var start = new ProcessStartInfo("sh", shell)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        await process.StandardInput.WriteLineAsync("/quit");
        var (_, error) = await process.ReadAllTextAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, error);
    }
}
