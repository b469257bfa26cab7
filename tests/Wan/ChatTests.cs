using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace FloodActors.Wan;

/// <summary>Runs the two-machine chat from docs/getting-started.md with the documented commands.</summary>
public sealed class ChatTests
{
    [WanFact]
    public async Task Documented_chat_commands_work_between_two_hosts()
    {
        await using var network = await EmulatedWan.Create(1, 1);
        using var alice = Start(network, 1, "alice");
        await WaitForLine(alice.StandardError, "* listening on ");
        using var bob = Start(network, 2, "bob");
        await WaitForLine(alice.StandardError, "* connected with bob");
        await WaitForLine(bob.StandardError, "* connected with alice");
        await bob.StandardInput.WriteLineAsync("hello");
        await WaitForLine(alice.StandardOutput, "bob> hello");
        await alice.StandardInput.WriteLineAsync("hello to you");
        await WaitForLine(bob.StandardOutput, "alice> hello to you");
        foreach (var one in new[] { alice, bob })
        {
            await one.StandardInput.WriteLineAsync("/quit");
            await one.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout);
            Assert.Equal(0, one.ExitCode);
        }
    }

    /// <summary>Runs the documented command with the first host's address substituted.</summary>
    private static Process Start(EmulatedWan network, int region, string who)
    {
        var command = Assert.Single(
            File.ReadLines(Repository.PathOf("docs/getting-started.md")),
            line => line.StartsWith($"flood --name {who} ", StringComparison.Ordinal)
                && line.Contains("10.0.0.7", StringComparison.Ordinal));
        var arguments = command.Split('#')[0].Replace("10.0.0.7", EmulatedWan.AddressOf(1, 1), StringComparison.Ordinal)
            .Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1);
        var start = network.Command(
            region, 1, ["dotnet", Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll"), .. arguments]);
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.RedirectStandardError) = (true, true, true);
        (start.Environment["XDG_DATA_HOME"], start.Environment["XDG_CONFIG_HOME"]) = ("/dev/null/none", "/dev/null");
        return Process.Start(start)!;
    }

    private static async Task WaitForLine(StreamReader output, string text)
    {
        var lines = new List<string>();
        while (await output.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout) is { } line)
        {
            if (line.Contains(text, StringComparison.Ordinal)) return;
            lines.Add(line);
        }
        Assert.Fail($"The process never printed '{text}'. Its output was: {string.Join('\n', lines)}");
    }
}
