using System.Globalization;

namespace FloodActors.Groups.Tests;

/// <summary>
/// A service that publishes orders and handles them in a group. It is compiled unchanged against the current build and
/// against the baseline. It writes the files that <c>MemberProcess</c> reads, and stops publishing at the first line of
/// its standard input. It leaves at the line <c>stop</c>.
/// </summary>
internal static class UpgradeProgram
{
    public static async Task RunAsync(string[] arguments)
    {
        var (name, folder, peers) =
            (arguments[0], arguments[1], arguments[2].Split(' ', StringSplitOptions.RemoveEmptyEntries));
        await using var node = new DurableNode(name, folder, peers).Start();
        await File.WriteAllTextAsync(Path.Combine(folder, $"{name}.address"), node.Address);
        await using StreamWriter handled = Open("handled"), published = Open("published");
        var member = await node.Orders.ConsumeAsync(
            "billing",
            async order =>
            {
                if (order.Value.Number < 0) throw new InvalidDataException("The order is invalid.");
                await Task.Delay(5, order.Cancellation);
                Record(handled, order.Value.Number, order.FencingToken);
            },
            new() { OrderingKey = order => order.Customer, MaxAttempts = 1, Quorum = arguments[4..] });
        Console.WriteLine("joined");

        var command = Task.Factory.StartNew(
            Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        for (var number = int.Parse(arguments[3], CultureInfo.InvariantCulture); !command.IsCompleted; number++)
        {
            await node.Orders.PublishAsync(new Order(number, $"customer {number % 100}"));
            Record(published, number, 0);
            await timer.WaitForNextTickAsync();
        }
        Record(published, int.MinValue, 0); // marks the end
        if (await command != "stop") await Task.Run(Console.ReadLine);
        await member.DisposeAsync();
        await node.Flood.LeaveAsync();

        StreamWriter Open(string kind) =>
            new(Path.Combine(folder, $"{name}.{kind}"), append: true) { AutoFlush = true };
    }

    private static void Record(StreamWriter file, int order, long fencingToken)
    {
        lock (file) file.Write($"{order} {fencingToken} {Environment.TickCount64}\n");
    }
}
