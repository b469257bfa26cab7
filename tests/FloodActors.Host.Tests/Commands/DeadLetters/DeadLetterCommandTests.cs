using System.Collections.Concurrent;
using System.Text.Json;

namespace FloodActors.Host.Tests.Persistence;

/// <summary>
/// Tests <c>flood dead-letters</c>, <c>flood retry</c>, <c>flood backup</c> and <c>flood check</c> on the store of a
/// running application.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class DeadLetterCommandTests : InFolder
{
    private readonly ConcurrentQueue<string> _billed = new();
    private volatile bool _isFixed;

    [Fact]
    public async Task Dead_lettered_message_is_listed_and_retried()
    {
        await using var shop = await Shop();
        var names = await Run("dead-letters", "--store", shop.File);
        Assert.Equal("1  billing", names.Out.Trim());
        var listed = await Run("dead-letters", "billing", "--store", shop.File);
        Assert.Matches(@"^\S+  [0-9a-f]{32}  tried .+: no such customer\n$", listed.Out);
        using var json =
            JsonDocument.Parse((await Run("dead-letters", "billing", "--store", shop.File, "--json")).Out);
        Assert.Equal("bad", json.RootElement.GetProperty("message").GetProperty("payload").GetString());
        var unknown = await Run("dead-letters", "biling", "--store", shop.File);
        Assert.Equal((1, "flood: no dead letters for biling.\n"), (unknown.ExitCode, unknown.Error));

        _isFixed = true;
        var id = listed.Out.Split("  ")[1];
        var asked = await Run("retry", "billing", "--message", id, "--store", shop.File);
        Assert.StartsWith("1 message will be retried", asked.Out, StringComparison.Ordinal);
        await Eventually.Holds(() => _billed.Contains("bad"), "the application has retried the message");
        await Eventually.HoldsAsync(
            async () => (await Run("dead-letters", "--store", shop.File)).Out.Length == 0,
            "the dead-letter queue is empty");
    }

    [Fact]
    public async Task Backup_creates_a_copy_and_check_detects_corruption()
    {
        await using var shop = await Shop();
        var copy = Path.Combine(Folder, "copy.db");
        Assert.Equal((0, ""), await CodeAndError("backup", copy, shop.File));
        Assert.Equal(1, (await Run("backup", copy, shop.File)).ExitCode); // backup never overwrites a file
        var (exitCode, output, _) = await Run("check", shop.File);
        Assert.Equal(0, exitCode);
        Assert.StartsWith($"{shop.File} is intact.\n", output, StringComparison.Ordinal);
        Assert.Matches("(?m)^node +shop$", output);
        if (OperatingSystem.IsLinux()) Assert.Matches($"(?m)^open in .*{Environment.ProcessId}", output);

        await Task.WhenAll(Run("check", copy), shop.Leave());
        var bytes = await File.ReadAllBytesAsync(copy);
        bytes.AsSpan(bytes.Length / 2).Clear();
        await File.WriteAllBytesAsync(copy, bytes);
        (exitCode, _, var error) = await Run("check", copy);
        Assert.NotEqual(0, exitCode);
        Assert.Contains("damaged", error, StringComparison.Ordinal);
    }

    private static Task<(int ExitCode, string Out, string Error)> Run(params string[] arguments) =>
        CliProcessRunner.Run(arguments);

    private static async Task<(int, string)> CodeAndError(params string[] arguments)
    {
        var (exitCode, _, error) = await Run(arguments);
        return (exitCode, error);
    }

    /// <summary>Starts an application that has dead-lettered one of three orders.</summary>
    private async Task<RestartableNode> Shop()
    {
        var shop = new RestartableNode("shop", Folder);
        shop.Start();
        await shop.Flood.SubscribeAsync<string>(">", Bill, new() { DurableName = "billing", MaxAttempts = 1 });
        foreach (var order in new[] { "good", "bad", "next" }) await shop.Publish(order);
        await Eventually.HoldsAsync(
            async () => (await Run("dead-letters", "--store", shop.File)).Out.Length > 0,
            "an order is dead-lettered");
        return shop;
    }

    private Task Bill(MessageContext<string> order)
    {
        if (order.Value == "bad" && !_isFixed) throw new IOException("no such customer");
        _billed.Enqueue(order.Value);
        return Task.CompletedTask;
    }
}
