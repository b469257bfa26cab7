using System.Diagnostics;
using Akka.Actor;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>
/// A program that leaves the <see cref="RecordedShop"/> with every kind of stored data, through the documented API.
/// </summary>
internal sealed partial class Recorder(Recording recording, IHost host, Script script)
{
    public const string Name = "record";
    public const string ExpectedFile = "expected.json";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    private Flood Flood => host.Services.GetRequiredService<Flood>();

    /// <param name="args">The folder for the files, and any of the words killed, sequence and kept.</param>
    public static async Task RunAsync(string[] args)
    {
        var (folder, script) = (args[0], new Script());
        var recording = Plan(args[1..]);
        using var host = Build();
        if (recording.HasOutbox) await CreateDatabaseAsync(host);
        await host.StartAsync();
        var recorder = new Recorder(recording, host, script);
        if (!recording.KeepsRows) await recorder.RecordStoreAsync();
        if (recording.HasOutbox) await recorder.RecordDatabaseAsync();
        await recorder.RecordRecurringJobsAsync();

        // Offsets, checkpoints and deletions of rows are written within two seconds, and no call reports that.
        await Task.Delay(TimeSpan.FromSeconds(5));
        recording.Write(Path.Combine(folder, ExpectedFile));
        if (recording.IsKilled) Process.GetCurrentProcess().Kill();
        await host.StopAsync();
        if (recording.HasOutbox)
        {
            using var unstarted = Build();
            await new Recorder(recording, unstarted, script).RecordWaitingRowsAsync();
        }
        recording.Write(Path.Combine(folder, ExpectedFile));

        IHost Build()
        {
            var builder = RecordedShop.CreateBuilder(recording, folder, script.HandleAsync);
            builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
            // The stop interrupts the running handlers after this time.
            builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(3));
            builder.Services.Configure<FloodHostingOptions>(options => options.Configure = settings => settings with
            {
                Validator = new FloodLimits { Topics = { ["refunds"] = new TopicLimits { MaxSize = 200 } } },
            });
            return builder.Build();
        }
    }

    private static Recording Plan(string[] words)
    {
        var now = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        var (isKilled, hasSequenceIds) = (words.Contains("killed"), words.Contains("sequence"));
        var recording = new Recording
        {
            StartedAt = now, IsKilled = isKilled, HasSequenceIds = hasSequenceIds, KeepsRows = words.Contains("kept"),
            // The outbox needs content ids. Its database survives a kill as it does a stop.
            HasOutbox = !hasSequenceIds && !isKilled,
            HasInbox = !hasSequenceIds && !isKilled,
        };
        if (hasSequenceIds) return recording;

        // The host must have started by then, also on a busy machine.
        var soon = now.AddSeconds(30);
        recording.RecurringJobs.Add(new("backup", YearlyAt(soon), soon) { HasRun = true });
        recording.RecurringJobs.Add(new("report", YearlyAt(recording.WhileDown), recording.WhileDown));
        // An override lives only in the store.
        if (!recording.KeepsRows)
        {
            var later = recording.Later;
            recording.RecurringJobs.Add(
                new("cleanup", YearlyAt(recording.WhileDown), later) { Override = YearlyAt(later) });
        }
        return recording;
    }

    private static string YearlyAt(DateTimeOffset time) =>
        $"{time.Second} {time.Minute} {time.Hour} {time.Day} {time.Month} *";

    private static async Task WaitUntilAsync(Func<Task<bool>> condition, string description)
    {
        var since = Stopwatch.StartNew();
        while (!await condition())
        {
            if (since.Elapsed > s_timeout) throw new TimeoutException($"Timed out waiting until {description}.");
            await Task.Delay(20);
        }
    }

    private Task WhenCalledAsync(string name, int times = 1) =>
        WaitUntilAsync(() => Task.FromResult(script.CallsOf(name) >= times), $"'{name}' has had {times} calls");

    private async Task RecordStoreAsync()
    {
        await RecordMessagesAsync();
        await RecordMapAsync();
        await RecordSubscriptionsAsync();
        await RecordGroupAsync();
        await RecordGroupWithoutMemberAsync();
        await RecordPausedGroupAsync();
        if (!recording.HasSequenceIds) await RecordScheduleAsync();
        if (!recording.HasSequenceIds) await RecordJobsAsync();
    }

    private async Task RecordMessagesAsync()
    {
        await AddAsync(Flood.Topic<string>("notes"), "equal");
        await AddAsync(Flood.Topic<string>("notes"), "equal");
        await AddAsync(Flood.Topic<string>("notes"), "with headers", new() { ["tenant"] = "acme", ["user"] = "Zoë" });
        await AddAsync(Flood.Topic<string>("notes"), "with a large header", new() { ["token"] = new('h', 600) });
        await AddAsync(Flood.Topic<byte[]>("files"), [0, 1, 254, 255]);
        await AddAsync(Flood.Topic<Shipment>("history"), new Parcel("tea", 250));
        await AddAsync(Flood.Topic<Shipment>("history"), new Letter("thanks"));
        await AddAsync(Flood.Topic<Price>("offers"), new Price("tea", 995));

        // A second node adds another origin, and a position in a peer's log.
        var folder = Directory.CreateTempSubdirectory("flood-peer-");
        using (var peer = RecordedShop.CreateNode(recording, "shop-2", folder.FullName).Build())
        {
            await peer.StartAsync();
            var other = peer.Services.GetRequiredService<Flood>();
            var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
            await AddAsync(other.Topic<string>("notes"), "from a peer");
            await other.ConnectAsync($"{system.Provider.DefaultAddress}");
            await other.FlushAsync();
            await peer.StopAsync();
        }
        folder.Delete(recursive: true);

        async Task AddAsync<T>(FloodTopic<T> topic, T value, Dictionary<string, string>? headers = null)
        {
            var id = await topic.PublishAsync(value, new PublishOptions { Headers = headers });
            var text = value is byte[] bytes ? Convert.ToHexString(bytes) : $"{value}";
            recording.Messages.Add(new(topic.Name, text, $"{id}", headers));
        }
    }

    private async Task RecordMapAsync()
    {
        await using var prices = await Flood.MapAsync<Price>("prices");
        await SetAsync(prices, new("tea", 995));
        await SetAsync(prices, new("coffee", 1));
        await SetAsync(prices, new("coffee", 450));
        await SetAsync(prices, new("milk", 120), TimeSpan.FromDays(1));
        await prices.SetAsync("cream", new("cream", 80), new() { TimeToLive = TimeSpan.FromHours(1) });
        await prices.SetAsync("cocoa", new("cocoa", 300));
        await prices.RemoveAsync("cocoa");
        await using var shortPrices = await Flood.Topic("prices", new ShortPriceCodec()).MapAsync();
        await SetAsync(shortPrices, new("juice", 275));

        Task SetAsync(FloodMap<Price> map, Price price, TimeSpan? timeToLive = null) =>
            map.SetAsync(price.Product, recording.Prices[price.Product] = price, new() { TimeToLive = timeToLive });
    }
}
