using System.Diagnostics;
using System.Globalization;
using FloodActors.Store.Tests.Killed;

namespace FloodActors.Store.Tests.AllAtOnce;

/// <summary>
/// A sample application with two releases, which is also built against the baseline's library. It continuously appends
/// orders and refunds, prints those that are durable, and writes each handled message as a line to a file. It leaves
/// when standard input closes.
/// </summary>
/// <remarks>
/// The second release writes refunds that the first cannot decode. Handlers fail at random and during simulated
/// database outages, and bad orders fail until the program is fixed.
/// </remarks>
internal static class OrderProgram
{
    public const string Saved = "saved ";
    public const string Started = "# started";
    public const string Left = "# left";
    private const string Bad = " bad";

    /// <summary>Builds the command line of a node.</summary>
    /// <param name="name">The node name.</param>
    /// <param name="folder">The folder for the node's files.</param>
    /// <param name="port">The port to listen on.</param>
    /// <param name="peers">The ports of the other nodes.</param>
    /// <param name="pauseMs">The interval between orders; 0 to append none.</param>
    /// <param name="release">The application release: 1 or 2.</param>
    /// <param name="isFixed">True if the program can handle bad orders.</param>
    public static string[] Arguments(
        string name, string folder, int port, string peers, int pauseMs, int release, bool isFixed) =>
        ["orders", name, folder, $"{port}", peers, $"{pauseMs}", $"{release}", $"{isFixed}"];

    public static async Task Run(string[] arguments)
    {
        var (name, folder, port, peers) = (arguments[1], arguments[2], arguments[3], arguments[4]);
        var pauseMs = int.Parse(arguments[5], CultureInfo.InvariantCulture);
        var (isSecond, isFixed) = (arguments[6] == "2", bool.Parse(arguments[7]));
        var (system, flood) = ProcessFlood.Start(name, folder, int.Parse(port, CultureInfo.InvariantCulture), peers);

        await using var file = new StreamWriter(Path.Combine(folder, $"{name}.handled"), append: true)
        {
            AutoFlush = true,
        };
        var handled = TextWriter.Synchronized(file);
        handled.WriteLine(Started);
        var clock = Stopwatch.StartNew();
        var downAt = Random.Shared.Next(3) == 0 ? Random.Shared.Next(10_000) : long.MaxValue;
        Task Handle(string topic, string id)
        {
            var isDown = clock.ElapsedMilliseconds >= downAt && clock.ElapsedMilliseconds - downAt < 5000;
            if (!isFixed && (isDown || Random.Shared.Next(50) == 0)) throw new IOException("no connection");
            if (!isFixed && id.EndsWith(Bad, StringComparison.Ordinal)) throw new IOException("no such customer");
            handled.WriteLine($"{topic} {id}");
            return Task.CompletedTask;
        }
        var orders = flood.Topic<Order>("orders");
        var billing = new SubscriptionOptions
        {
            DurableName = "billing", MaxAttempts = 3, Start = StartPosition.Oldest,
        };
        await orders.SubscribeAsync(order => Handle("order", order.Value.Id), billing);
        var (refunds, any) = (flood.Topic<Refund>("refunds"), flood.Topic<AnyRefund>("refunds"));
        if (isSecond) await any.SubscribeAsync(refund => Handle("refund", refund.Value.Id), billing);
        else await refunds.SubscribeAsync(refund => Handle("refund", refund.Value.Id), billing);
        if (isFixed)
            foreach (var topic in new[] { "orders", "refunds" })
                await flood.Store.DeadLetters("billing", topic).RetryAsync();

        var leaves = Task.Run(async () => await Console.In.ReadToEndAsync());
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(Math.Max(1, pauseMs)));
        for (var number = 0; pauseMs > 0 && !leaves.IsCompleted; number++)
        {
            var id = $"{name}.{Environment.ProcessId}.{number}{(number % 200 == 77 ? Bad : "")}";
            if (number % 4 > 0)
                await Append("order", orders, new Order(id, 10), id, number);
            else if (isSecond)
                await Append("refund", flood.Topic<NewRefund>("refunds"), new(id, new Money(1, "EUR")), id, number);
            else
                await Append("refund", flood.Topic<Refund>("refunds"), new Refund(id, 10), id, number);
            await pause.WaitForNextTickAsync();
        }
        await leaves;
        await flood.LeaveAsync();
        await system.Terminate();
        handled.WriteLine(Left);
    }

    private static async Task Append<T>(string what, FloodTopic<T> topic, T value, string id, int number)
    {
        if (number % 5 is not (0 or 3))
        {
            await topic.AppendAsync(value);
            return;
        }
        var until = number % 5 == 0 ? DurabilityLevel.OnDisk : DurabilityLevel.OnPeers(1);
        if (await topic.AppendAsync(value, until) is Appended { IsOnDisk: true } or Appended { PeerDisks: > 0 })
            Console.WriteLine($"{Saved}{what} {id}");
    }

    private sealed record Order(string Id, int Price);

    private sealed record Refund(string Id, int Price);

    private sealed record NewRefund(string Id, Money Price);

    private sealed record Money(int Amount, string Currency);

    private sealed record AnyRefund(string Id);
}
