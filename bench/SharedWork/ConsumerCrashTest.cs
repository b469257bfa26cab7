using System.Diagnostics;
using System.Globalization;
using FloodActors;

namespace SharedWork;

/// <summary>
/// Publishes orders to a consumer group of three processes, which are killed and restarted in rotation. The test fails
/// if an order is lost, or if more than one order in 1,000 is handled twice.
/// </summary>
internal static class ConsumerCrashTest
{
    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly TimeSpan KillInterval = TimeSpan.FromSeconds(20);

    public static async Task<int> RunAsync(int minutes, int orders)
    {
        var folder = Directory.CreateTempSubdirectory("kills-").FullName;
        await using var shop = await BenchmarkFloodNode.StartAsync("shop", folder);
        await shop.Flood.NodesAsync();
        var instances = Names.Select(name => Start(name, folder, shop.Address)).ToArray();
        try
        {
            foreach (var instance in instances) await instance.ReadAsync("start");
            var (clock, length, kills) = (Stopwatch.StartNew(), TimeSpan.FromMinutes(minutes), 0);
            var killing = Task.Run(async () =>
            {
                for (; clock.Elapsed + KillInterval < length; kills++)
                {
                    await Task.Delay(KillInterval);
                    var which = kills % instances.Length;
                    await instances[which].DisposeAsync();
                    instances[which] = Start(Names[which], folder, shop.Address);
                    // Wait until the instance is ready. On a busy machine, startup can outlast the kill interval.
                    await instances[which].ReadAsync("start");
                }
            });
            for (var number = 0; number < orders; number++)
            {
                if (await shop.Orders.AppendAsync(Order.Of(number)) is Rejected { Rejection: var why })
                    throw new InvalidOperationException(why.Message);
                var ahead = (length * ((double)number / orders)) - clock.Elapsed;
                if (ahead > TimeSpan.FromMilliseconds(10)) await Task.Delay(ahead);
            }
            await killing;

            var handled = Handled(folder);
            var waited = Stopwatch.StartNew();
            for (; handled.Count < orders && waited.Elapsed < TimeSpan.FromMinutes(2); handled = Handled(folder))
                await Task.Delay(500);
            var twice = handled.Values.Count(times => times > 1);
            Console.WriteLine(
                $"{orders} orders in {minutes} minutes, {kills} kills: {handled.Count} handled, {twice} of them twice "
                + $"({1_000.0 * twice / orders:0.00} in 1,000)");
            return handled.Count == orders && twice <= orders / 1_000 ? 0 : 1;
        }
        finally
        {
            await WorkerProcess.DisposeAllAsync(instances);
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Runs one member of the consumer group, which appends each handled order's number to a file.</summary>
    public static async Task<int> ServeAsync(string name, string folder, string peer)
    {
        await using var node = await BenchmarkFloodNode.StartAsync(name, folder, peer);
        await using var handled = new StreamWriter(Path.Combine(folder, $"{name}.handled"), append: true)
        {
            AutoFlush = true,
        };
        await node.Orders.ConsumeAsync(
            "billing",
            async order =>
            {
                await Task.Delay(5, order.Cancellation);
                lock (handled) handled.Write($"{order.Value.Number}\n");
            },
            new ConsumerOptions<Order> { OrderingKey = order => order.Customer });
        Console.WriteLine("ready");
        await node.Flood.Completion;
        return 0;
    }

    private static WorkerProcess Start(string name, string folder, string peer) =>
        new(name, WorkerProcess.StartInfo(["instance", name, folder, peer], allowsSpinning: true));

    /// <summary>
    /// Counts how often each order was handled. Ignores an incomplete last line left by a killed instance.
    /// </summary>
    private static Dictionary<int, int> Handled(string folder)
    {
        var times = new Dictionary<int, int>();
        foreach (var file in Names.Select(name => Path.Combine(folder, $"{name}.handled")).Where(File.Exists))
        {
            using var reader = new StreamReader(
                new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            var text = reader.ReadToEnd();
            text = text[..(text.LastIndexOf('\n') + 1)];
            foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                var number = int.Parse(line, CultureInfo.InvariantCulture);
                times[number] = times.GetValueOrDefault(number) + 1;
            }
        }
        return times;
    }
}
