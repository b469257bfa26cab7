using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;
using FloodActors.Benchmarks.Support.Brokers;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Stores;

/// <summary>Options of the store benchmark.</summary>
/// <param name="Folder">The folder for the store files.</param>
internal sealed record StoreComparisonOptions(string Folder)
{
    public int Size { get; init; }

    public int Runs { get; init; }

    /// <summary>The duration of each publishing measurement, in seconds.</summary>
    public double Seconds { get; init; }

    /// <summary>The number of messages replayed to a new subscriber.</summary>
    public int Replayed { get; init; }

    /// <summary>The number of messages published while a subscriber is offline.</summary>
    public int Missed { get; init; }
}

/// <param name="System">The name of the store.</param>
/// <param name="What">The name of the measurement.</param>
/// <param name="Run">The run number.</param>
/// <param name="Value">The throughput in messages per second, or the catch-up time in seconds.</param>
/// <param name="CpuMicros">CPU microseconds per message, over all processes.</param>
internal sealed record StoreMeasurement(string System, string What, int Run, double Value, double CpuMicros);

internal sealed record StoreComparisonResult(
    string Command, string Build, Machine Machine, IReadOnlyList<StoreMeasurement> Figures);

/// <summary>Compares the FloodActors store with file-backed NATS JetStream, in interleaved runs.</summary>
internal sealed class StoreComparisonCommand(StoreComparisonOptions options)
{
    private const string OneAtATime = "published one at a time, messages/s";
    private const string Many = "published with 32 in flight, messages/s";
    private const string Replay = "replayed to a new subscriber, messages/s";
    private const string Restart = "caught up after a restart, s";
    private const int InFlight = 32;
    private const int FillInFlight = 2000;
    private const int InitialMessages = 1000; // messages that the subscriber reads before it goes offline

    private readonly List<StoreMeasurement> _figures = [];
    private int _number;

    public async Task<StoreComparisonResult> Run(string command)
    {
        var systems = new List<StoreKind> { StoreKind.Flood };
        if (NatsServer.Program() is null) BenchmarkOutput.Progress("Skipping JetStream: nats-server is not installed");
        else systems.Add(StoreKind.JetStream);
        if (await NatsServer.CanSync()) systems.Add(StoreKind.JetStreamSynced);
        for (var run = 1; run <= options.Runs; run++)
        {
            foreach (var system in systems) await Publish(system, run);
            foreach (var system in systems) await MeasureReplay(system, run);
            foreach (var system in systems) await MeasureCatchUp(system, run);
        }
        var build = typeof(Flood).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>();
        return new StoreComparisonResult(command, build?.InformationalVersion ?? "?", Machine.This(), _figures);
    }

    public static string Format(StoreComparisonResult result)
    {
        var text = new StringBuilder();
        var systems = result.Figures.Select(figure => figure.System).Distinct().ToArray();
        var table = new Table(["", .. systems, .. systems.Select(system => $"CPU us, {system}")]);
        foreach (var row in result.Figures.GroupBy(figure => figure.What))
        {
            string Median(string system, Func<StoreMeasurement, double> of) =>
                Table.MedianAndRange(row.Where(figure => figure.System == system).Select(of));
            table.Add(
            [
                row.Key, .. systems.Select(system => Median(system, figure => figure.Value)),
                .. systems.Select(system => Median(system, figure => figure.CpuMicros)),
            ]);
        }
        text.Append(table).AppendLine();
        foreach (var system in StoreKind.All.Where(one => systems.Contains(one.Name)))
            text.AppendLine(
                CultureInfo.InvariantCulture, $"When {system.Name} acknowledges a publish, {system.Guarantee}.");
        return text.AppendLine(NatsServer.Describe().Note(StoreKind.JetStream.Name))
            .Append(CultureInfo.InvariantCulture, $"{result.Machine}.").ToString();
    }

    /// <summary>Measures acknowledged messages per second.</summary>
    private async Task Publish(StoreKind contender, int run)
    {
        await using var store = await TemporaryStoreUnderTest.Open(contender, options.Folder);
        var window = TimeSpan.FromSeconds(options.Seconds);
        foreach (var (what, inFlight) in new[] { (OneAtATime, 1), (Many, InFlight) })
        {
            await Publish(store.Log, inFlight, int.MaxValue, window);
            await Measure(store, what, run, () => Publish(store.Log, inFlight, int.MaxValue, window));
        }
    }

    /// <summary>Measures the replay throughput for a new durable subscription.</summary>
    private async Task MeasureReplay(StoreKind contender, int run)
    {
        await using var store = await TemporaryStoreUnderTest.Open(contender, options.Folder);
        await Publish(store.Log, FillInFlight, options.Replayed, TimeSpan.MaxValue);
        await Measure(store, Replay, run, async () =>
        {
            var count = 0;
            await store.Log.Read("new", _ => ++count < options.Replayed);
            return count;
        });
    }

    /// <summary>Measures a restarted subscriber's catch-up time, from process start to the last message.</summary>
    private async Task MeasureCatchUp(StoreKind contender, int run)
    {
        await using var store = await TemporaryStoreUnderTest.Open(contender, options.Folder);
        _number = 0;
        await PublishInOrder(InitialMessages);
        await CatchUpSubscriberProcess.Start(store, InitialMessages);
        await PublishInOrder(options.Missed);
        var (seconds, cpu) = await CatchUpSubscriberProcess.Start(store, InitialMessages + options.Missed);
        Add(new StoreMeasurement(contender.Name, Restart, run, seconds, cpu * 1e6 / options.Missed));

        // Publish the last message alone, so that receiving it implies that all others were received.
        async Task PublishInOrder(int count)
        {
            await Publish(store.Log, FillInFlight, count - 1, TimeSpan.MaxValue);
            await Publish(store.Log, 1, 1, TimeSpan.MaxValue);
        }
    }

    private async Task Measure(TemporaryStoreUnderTest store, string what, int run, Func<Task<int>> act)
    {
        var (clock, cpu) = (Stopwatch.StartNew(), store.Cpu);
        var messages = await act();
        var seconds = clock.Elapsed.TotalSeconds;
        Add(new StoreMeasurement(
            store.StoreKind.Name, what, run, messages / seconds, (store.Cpu - cpu) * 1e6 / messages));
    }

    private void Add(StoreMeasurement figure)
    {
        _figures.Add(figure);
        BenchmarkOutput.Progress(
            $"run {figure.Run}, {figure.System}: {Table.Number(figure.Value)} {figure.What}, "
            + $"CPU us {Table.Number(figure.CpuMicros)}");
    }

    /// <summary>
    /// Publishes until the time or message limit is reached. Returns the number of acknowledged messages.
    /// </summary>
    private async Task<int> Publish(IDurableMessageLog log, int inFlight, int maxMessages, TimeSpan time)
    {
        var clock = Stopwatch.StartNew();
        var (begun, done) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, Math.Min(inFlight, maxMessages)).Select(_ => Task.Run(async () =>
        {
            var message = TestMessage.Template(options.Size);
            while (clock.Elapsed < time && Interlocked.Increment(ref begun) <= maxMessages)
            {
                TestMessage.Stamp(message, new TestMessageId(0, 0, Interlocked.Increment(ref _number)), sentAt: 0);
                await log.Publish(message);
                Interlocked.Increment(ref done);
            }
        })));
        return done;
    }
}
