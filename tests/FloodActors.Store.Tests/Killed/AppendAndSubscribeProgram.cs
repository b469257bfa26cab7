namespace FloodActors.Store.Tests.Killed;

/// <summary>
/// A node that appends continuously, unless the pause is 0, and prints the messages that are durable. Its durable
/// subscriber writes each handled message as a line to a file, after a marker line for each start. The node leaves when
/// standard input closes.
/// </summary>
internal static class AppendAndSubscribeProgram
{
    public const string Started = "# started";

    public static async Task Run(string name, string folder, int port, string peers, int pauseMs)
    {
        var file = Path.Combine(folder, $"{name}.handled");
        await File.AppendAllLinesAsync(file, [Started]);
        var handled = new StreamWriter(file, append: true) { AutoFlush = true };
        var (system, flood) = ProcessFlood.Start(name, folder, port, peers);
        var texts = flood.Topic<string>("texts");
        await texts.SubscribeAsync(
            text => handled.WriteLineAsync(text.Value), new() { DurableName = "audit", Start = StartPosition.Oldest });

        var leaves = Task.Run(async () => await Console.In.ReadToEndAsync());
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(Math.Max(1, pauseMs)));
        for (var number = 0; pauseMs > 0 && !leaves.IsCompleted; number++)
        {
            var text = $"{name} {Environment.ProcessId} {number}";
            if (number % 5 > 0) await texts.AppendAsync(text);
            else if (await texts.AppendAsync(text, DurabilityLevel.OnDisk) is Appended { IsOnDisk: true })
                Console.WriteLine(KillableNodeProcess.SavedPrefix + text);
            await pause.WaitForNextTickAsync();
        }
        await leaves;
        await flood.LeaveAsync();
        await system.Terminate();
    }
}
