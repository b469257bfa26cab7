using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>The recorder of main.1 to main.3, which have no AddFloodNode, PublishAsync or ConsumeAsync.</summary>
internal static class Recorder
{
    public static async Task RunAsync(string[] args)
    {
        var recording = new Recording
        {
            StartedAt = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds()),
            IsKilled = args.Contains("killed"), HasSequenceIds = args.Contains("sequence"),
        };
        var calls = new ConcurrentDictionary<string, int>();
        var (system, flood) = Start("shop-1", args[0]);

        await AddAsync(flood.Topic("notes", FloodCodec.Text), "first");
        await AddAsync(flood.Topic("files", FloodCodec.Bytes), [0, 1, 254, 255]);
        await AddAsync(flood.Topic<Shipment>("history"), new Parcel("tea", 250));
        await AddAsync(flood.Topic<Shipment>("history"), new Letter("thanks"));
        await AddAsync(flood.Topic<Price>("offers"), new Price("tea", 995));
#if !BEFORE_3
        await AddAsync(flood.Topic("notes", FloodCodec.Text).MayRepeat(), "equal");
        await AddAsync(flood.Topic("notes", FloodCodec.Text).MayRepeat(), "equal");
#endif
        var peerFolder = Directory.CreateTempSubdirectory("flood-peer-");
        var (peerSystem, peer) = Start("shop-2", peerFolder.FullName);
        await AddAsync(peer.Topic("notes", FloodCodec.Text), "from a peer");
        await peer.ConnectAsync($"{((ExtendedActorSystem)system).Provider.DefaultAddress}");
        await peer.LeaveAsync();
        await peerSystem.Terminate();
        peerFolder.Delete(recursive: true);

        var prices = flood.Topic<Price>("prices");
        foreach (var price in new Price[] { new("tea", 995), new("coffee", 1), new("coffee", 450) })
            await prices.AppendAsync(recording.Prices[price.Product] = price, price.Product);
        await flood.Topic("prices", new ShortPriceCodec())
            .AppendAsync(recording.Prices["juice"] = new("juice", 275), "juice");
        await prices.AppendAsync(new Price("cocoa", 300), "cocoa");
        await prices.RemoveAsync("cocoa");
#if !BEFORE_3
        await prices.AppendAsync(
            recording.Prices["milk"] = new("milk", 120),
            new AppendOptions { Key = "milk", Lifetime = TimeSpan.FromDays(1) });
        await prices.AppendAsync(
            new Price("cream", 80), new AppendOptions { Key = "cream", Lifetime = TimeSpan.FromHours(1) });
#endif

        var audit = flood.Topic<Chore>("audit");
#if BEFORE_3
        var subscription = await audit.Listen("audit", message => HandleAsync(message.Value.Name, default));
#else
        var subscription = await audit.ListenAsync(
            "audit", message => HandleAsync(message.Value.Name, default), new SubscriberOptions { Attempts = 1 });
#endif
        await PublishAsync("audit", "done audit 1", WorkState.Finished);
#if !BEFORE_3
        await PublishAsync("audit", "failing audit", WorkState.DeadLettered);
#endif
        await PublishAsync("audit", "done audit 2", WorkState.Finished);
        await WhenCalledAsync("done audit 2");
        await Task.Delay(TimeSpan.FromSeconds(5));
        if (recording.IsKilled) await PublishAsync("audit", "running audit", WorkState.Unfinished);
        else await subscription.DisposeAsync();
        await PublishAsync("audit", "waiting audit 1", WorkState.Unfinished);
        await PublishAsync("audit", "waiting audit 2", WorkState.Unfinished);

#if !BEFORE_3
        if (recording.HasSequenceIds)
        {
            var member = await flood.Topic<Chore>("orders").ShareAsync(
                "billing", message => HandleAsync(message.Value.Name, message.Cancellation),
                new ShareOptions<Chore> { By = chore => chore.Customer, Attempts = 1 });
            await PublishAsync("orders", "done order 1", WorkState.Finished, "Ann");
            await PublishAsync("orders", "failing order", WorkState.DeadLettered, "Bob");
            await PublishAsync("orders", "running order", WorkState.Unfinished, "Dan");
            await PublishAsync("orders", "waiting order 1", WorkState.Unfinished, "Dan");
            await PublishAsync("orders", "waiting order 2", WorkState.Unfinished, "Dan");
            // This build sets a message aside only if it fails again after another message has succeeded.
            for (var number = 2; (await flood.SubscribersAsync()).Sum(one => one.SetAside) < 2; number++)
            {
                await PublishAsync("orders", $"done order {number}", WorkState.Finished, "Ann");
                await WhenCalledAsync($"done order {number}");
                await Task.Delay(TimeSpan.FromSeconds(2));
                if (number > 10) throw new TimeoutException("The failing messages are not set aside.");
            }
        }
#endif

        await Task.Delay(TimeSpan.FromSeconds(5));
        recording.Write(Path.Combine(args[0], "expected.json"));
        if (recording.IsKilled) Process.GetCurrentProcess().Kill();
        await flood.LeaveAsync();
        await system.Terminate();

        (ActorSystem, Flood) Start(string name, string folder)
        {
            var system = ActorSystem.Create("flood", """
                akka { loglevel = WARNING, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                """);
            return (system, Flood.Start(system, configure: settings => settings with
            {
                NodeName = name, StorePath = Path.Combine(folder, $"{name}.db"),
                MessageId = recording.HasSequenceIds ? MessageIdMode.Sequence : MessageIdMode.Content,
            }));
        }

        Task HandleAsync(string name, CancellationToken cancellation)
        {
            calls.AddOrUpdate(name, 1, (_, before) => before + 1);
            return name.Split(' ')[0] switch
            {
                "failing" => Task.FromException(new IOException($"The shop cannot handle '{name}'.")),
                "running" => Task.Delay(Timeout.Infinite, cancellation),
                _ => Task.CompletedTask,
            };
        }

        async Task WhenCalledAsync(string name)
        {
            while (!calls.ContainsKey(name)) await Task.Delay(20);
        }

        async Task AddAsync<T>(FloodTopic<T> topic, T value)
        {
            var id = ((Appended)await topic.AppendAsync(value)).Id;
            var text = value is byte[] bytes ? Convert.ToHexString(bytes) : $"{value}";
            recording.Messages.Add(new(topic.Name, text, $"{id}"));
        }

        async Task PublishAsync(string topic, string name, WorkState state, string? key = null)
        {
            var id = ((Appended)await flood.Topic<Chore>(topic).AppendAsync(new Chore(name, key ?? ""))).Id;
            recording.Work.Add(new(topic, name, state) { Id = $"{id}", OrderingKey = key });
        }
    }
}
