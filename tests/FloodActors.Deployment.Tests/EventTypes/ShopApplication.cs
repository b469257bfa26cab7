using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>The versions of the shop, which differ in their events and handlers.</summary>
internal enum ShopVersion
{
    /// <summary>Publishes and handles <c>Placed</c>, and does not know <c>Cancelled</c>.</summary>
    WithoutType,

    /// <summary>Like <see cref="WithoutType"/>, but passes over unknown types.</summary>
    IgnoringType,

    /// <summary>Knows <c>Cancelled</c>, but neither publishes nor handles it.</summary>
    WithoutHandler,

    /// <summary>Publishes and handles both events.</summary>
    WithHandler,

    /// <summary>Reads a map in its handlers.</summary>
    Pricing,
}

internal sealed record ShopOptions(string Name, ShopVersion Version, Dictionary<string, string> Settings);

/// <summary>
/// A service that prints each event that it publishes or handles, as <c>TIMESTAMP ACTION KIND KEY</c>. It publishes
/// from its start until it is told to pause or stop.
/// </summary>
internal static class ShopApplication
{
    public const string Pause = "pause", Paused = "paused", Price = "price", Ask = "ask", Members = "members";

    private const string Topic = "orders", Group = "billing";

    private static readonly PublishOptions Durably = new() { Durability = DurabilityLevel.OnDisk };

    public static async Task RunAsync(HostApplicationBuilder builder, string arguments)
    {
        var (name, version, settings) = JsonSerializer.Deserialize<ShopOptions>(arguments)!;
        builder.Configuration.AddInMemoryCollection();
        var section = builder.Configuration.GetSection("Flood");
        foreach (var (key, value) in settings) section[key] = value;
        Register(builder.Services.AddFloodNode(section), version);
        using var host = builder.Build();
        await host.StartAsync();

        var flood = host.Services.GetRequiredService<Flood>();
        if (host.Services.GetService<IFloodMap<string>>() is { } prices)
            await flood.AnswerAsync<string, bool>(Price, new PriceReader(prices).FindAsync);
        using var pause = new CancellationTokenSource();
        var publishing = version == ShopVersion.Pricing
            ? Task.CompletedTask : PublishAsync(flood, name, version, pause.Token);
        while (await Program.ReadLineAsync() is { } line and not Program.Stop)
        {
            if (line.Split(' ') is [(Price or Ask) and var command, var count, var callers, var size])
                await SetPricesAsync(
                    host.Services, command == Ask, int.Parse(count), int.Parse(callers), new('9', int.Parse(size)));
            if (line == Members)
                Console.WriteLine($"{Members} {flood.GetLocalGroups().Sum(group => group.Members.Count)}");
            if (line != Pause) continue;
            await pause.CancelAsync();
            await publishing;
            Console.WriteLine(Paused);
        }
        await pause.CancelAsync();
        await publishing;
        await host.StopAsync();
    }

    private static void Register(IServiceCollection services, ShopVersion version)
    {
        if (version == ShopVersion.WithoutType) Add<First.Placed>();
        if (version == ShopVersion.IgnoringType) Add<Ignoring.Placed>();
        if (version is ShopVersion.WithoutHandler or ShopVersion.WithHandler) Add<Second.Placed>();
        if (version == ShopVersion.WithHandler) Add<Second.Cancelled>();
        if (version != ShopVersion.Pricing) return;
        services.AddFloodMap<string>("prices").AddFloodSubscriber<PriceReader, string>("items")
            .AddFloodConsumer<PriceReader, string>("items", Group);

        void Add<T>()
            where T : IKeyed =>
            services.AddFloodConsumer<Printer<T>, T>(Topic, Group, new() { OrderingKey = value => value.Key });
    }

    private static async Task PublishAsync(Flood flood, string name, ShopVersion version, CancellationToken pause)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var number = 0; !pause.IsCancellationRequested; number++)
        {
            var key = $"{name}-{number}";
            await (version switch
            {
                ShopVersion.WithoutType => SendAsync(new First.Placed(key, "Ann")),
                ShopVersion.IgnoringType => SendAsync(new Ignoring.Placed(key, "Ann")),
                _ => SendAsync(new Second.Placed(key, "Ann")),
            });
            if (version == ShopVersion.WithHandler) await SendAsync(new Second.Cancelled(key));
            await pace.WaitForNextTickAsync(CancellationToken.None);
        }

        async Task SendAsync<T>(T value)
            where T : IKeyed
        {
            await flood.Topic<T>(Topic).PublishAsync(value, Durably, CancellationToken.None);
            Print("published", typeof(T).Name, value.Key);
        }
    }

    private static Task SetPricesAsync(IServiceProvider services, bool asks, int count, int callers, string price) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = callers }, async (number, token) =>
        {
            var item = $"item-{number}";
            await services.GetRequiredService<IFloodMap<string>>().SetAsync(item, price, cancellation: token);
            var flood = services.GetRequiredService<Flood>();
            if (asks) await flood.AskAllAsync<string, bool>(Price, item, TimeSpan.FromMinutes(1));
            else await flood.Topic<string>("items").PublishAsync(item, token);
        });

    private static void Print(string action, string kind, string key) =>
        Console.WriteLine($"{Stopwatch.GetTimestamp()} {action} {kind} {key}");

    private interface IKeyed
    {
        string Key { get; }
    }

    private static class First
    {
        [JsonDerivedType(typeof(Placed), "placed")]
        public abstract record OrderEvent;

        public sealed record Placed(string Key, string Customer) : OrderEvent, IKeyed;
    }

    private static class Ignoring
    {
        [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true), JsonDerivedType(typeof(Placed), "placed")]
        public abstract record OrderEvent;

        public sealed record Placed(string Key, string Customer) : OrderEvent, IKeyed;
    }

    private static class Second
    {
        [JsonDerivedType(typeof(Placed), "placed"), JsonDerivedType(typeof(Cancelled), "cancelled")]
        public abstract record OrderEvent;

        public sealed record Placed(string Key, string Customer) : OrderEvent, IKeyed;

        public sealed record Cancelled(string Key) : OrderEvent, IKeyed;
    }

    private sealed class Printer<T> : IFloodHandler<T>
        where T : IKeyed
    {
        public async Task HandleAsync(MessageContext<T> context)
        {
            // Give a later event of the key the chance to overtake this one.
            await Task.Delay(1, CancellationToken.None);
            Print("handled", typeof(T).Name, context.Value.Key);
        }
    }

    private sealed class PriceReader(IFloodMap<string> prices) : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context) => FindAsync(context.Value);

        public async Task<bool> FindAsync(string item)
        {
            var isFound = await prices.GetValueOrDefaultAsync(item) is not null;
            Print("handled", isFound ? "Found" : "Missed", item);
            return isFound;
        }
    }
}
