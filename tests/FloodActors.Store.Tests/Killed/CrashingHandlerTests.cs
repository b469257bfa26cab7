using System.Diagnostics;

namespace FloodActors.Store.Tests.Killed;

/// <summary>Runs a process whose handler kills the process, and restarts it as a service manager would.</summary>
[Trait("Tier", "Integration")]
public sealed class CrashingHandlerTests : StoreTestBase
{
    private const int MaxAttempts = 3;

    [Fact]
    public async Task Message_that_kills_the_process_is_dead_lettered_after_max_attempts()
    {
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
            Assert.Contains($"attempt {attempt} at poison", await RunAsync());
        var output = await RunAsync();
        Assert.DoesNotContain("at poison", output);
        Assert.Contains($"dead letter poison after {MaxAttempts} attempts", output);
    }

    /// <summary>The child process. It ends normally when it has handled the message after the poison message.</summary>
    internal static async Task RunProgram(string folder)
    {
        await using var node = new RestartableNode("a", folder);
        var isFirstRun = !System.IO.File.Exists(node.File);
        node.Start();
        var jobs = node.Flood.Topic<string>("jobs");
        if (isFirstRun)
            foreach (var job in new[] { "good", "poison", "last" }) await jobs.AppendAsync(job, DurabilityLevel.OnDisk);
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var subscription = await jobs.SubscribeAsync(
            context =>
            {
                Console.WriteLine($"attempt {context.Attempt} at {context.Value}");
                if (context.Value == "poison") Process.GetCurrentProcess().Kill();
                if (context.Value == "last") done.SetResult();
                return Task.CompletedTask;
            },
            new SubscriptionOptions
            {
                DurableName = "billing", MaxAttempts = MaxAttempts, Start = StartPosition.Oldest,
            });
        await done.Task;
        await subscription.DisposeAsync();
        foreach (var deadLetter in await subscription.DeadLetters.ListAsync())
            Console.WriteLine($"dead letter {deadLetter.Message.AsText()} after {deadLetter.Attempts} attempts");
    }

    private async Task<string> RunAsync()
    {
        using var child = Process.Start(
            new ProcessStartInfo("dotnet", [typeof(WriterProgram).Assembly.Location, "crashing", Folder])
            {
                RedirectStandardOutput = true,
            })!;
        try
        {
            return await child.StandardOutput.ReadToEndAsync().WaitAsync(Eventually.DefaultTimeout);
        }
        finally
        {
            child.Kill();
            await child.WaitForExitAsync();
        }
    }
}
