using System.Collections.Concurrent;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the registrations of maps, singleton classes and loss handlers.</summary>
public sealed class InjectionTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Stack<IHost> _hosts = [];
    private readonly LogCollector _log = new();

    private (string Key, string Path) NewStore =>
        ("Store:Path", Path.Combine(_folder.Path, $"{Guid.NewGuid()}.db"));

    public void Dispose()
    {
        foreach (var host in _hosts) host.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("node"), InlineData("named"), InlineData("akka"), InlineData("instance")]
    public async Task Singleton_has_a_scope_for_each_run_and_a_map_with_every_registration_of_a_node(string kind)
    {
        var name = kind == "named" ? "jobs" : Flood.DefaultName;
        var instance = kind == "instance" ? Get<Flood>(await StartNodeAsync(_ => { }, NewStore)) : null;
        var configuration = TestHostHelpers.Configuration(
            kind == "named" ? ("Instances:jobs:Store:Path", NewStore.Path) : NewStore);
        var host = Build(services =>
        {
            services.AddFloodSingleton<Counter>("counter", flood: name).AddFloodMap<int>("counts", name);
            if (instance is not null) services.AddSingleton(instance);
            else if (kind == "akka") services.AddAkka("app", akka => akka.WithFlood(configuration));
            else services.AddFloodNode(configuration);
        });

        await host.StartAsync();
        await Get<Journal>(host).ExpectAsync("run 2");
        await host.StopAsync();

        Assert.Equal(["run 1", "disposed", "run 2", "disposed"], Get<Journal>(host).SkipWhile(line => line != "run 1"));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Singleton_moves_to_another_host_when_its_host_stops()
    {
        var first = await StartNodeAsync(AddCounter, NewStore);
        await Get<Journal>(first).ExpectAsync("run 2");
        var second = await StartNodeAsync(AddCounter, NewStore, ("Peers", TestHostHelpers.AddressOf(first)));
        await Eventually.Holds(() => Get<Flood>(first).GetLocalGroups() is [{ Members.Count: 2 }], "both have joined");
        Assert.Equal(2, await Get<IFloodMap<int>>(second).GetValueOrDefaultAsync("runs"));

        await first.StopAsync();

        await Get<Journal>(second).ExpectAsync("run 3");
    }

    [Fact]
    public async Task Host_starts_without_its_peer_and_reads_wait_for_the_initial_sync()
    {
        var peer = await StartNodeAsync(services => services.AddFloodMap<int>("prices"));
        await Get<IFloodMap<int>>(peer).SetAsync("tea", 450);
        var host = await StartNodeAsync(
            services => services.AddFloodMap<int>("prices"), ("Peers", $"127.0.0.1:{FreePort.Next()}"));
        var prices = Get<IFloodMap<int>>(host);

        var read = prices.GetValueOrDefaultAsync("tea").AsTask();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => prices.GetAllAsync(new(canceled: true)).AsTask());
        Assert.False(read.IsCompleted);
        await Get<Flood>(host).ConnectAsync(TestHostHelpers.AddressOf(peer));

        Assert.Equal(450, await read);
        var all = await prices.GetAllAsync();
        await prices.RemoveAsync("tea");
        Assert.Empty(all);
    }

    [Fact]
    public async Task Host_without_its_peer_stops_and_cancels_a_waiting_read()
    {
        var host = await StartNodeAsync(AddCounter, NewStore, ("Peers", $"127.0.0.1:{FreePort.Next()}"));
        var read = Get<IFloodMap<int>>(host).GetAllAsync().AsTask();

        await host.StopAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
    }

    [Theory]
    [InlineData("wait", null), InlineData("skip", null), InlineData("wait", "audit")]
    public async Task Handler_that_awaits_a_map_does_not_block_the_initial_sync(string onLag, string? durableName)
    {
        var peer = await StartNodeAsync(services => services.AddFloodMap<int>("prices"), NewStore);
        for (var i = 0; i < 600; i++) await Get<IFloodPublisher>(peer).PublishAsync("items", $"{i,10_000}");
        await Get<IFloodMap<int>>(peer).SetAsync("599", 450);
        await Get<IFloodPublisher>(peer).PublishAsync("items", "599");

        var host = await StartNodeAsync(
            services => services.AddFloodMap<int>("prices").AddFloodSubscriber<Pricer, string>(
                "items", new() { Start = StartPosition.Oldest, DurableName = durableName }),
            NewStore, ("Peers", TestHostHelpers.AddressOf(peer)), ("OnLag", onLag), ("MaxLag", "1 MiB"),
            ("MaxMessageSize", "64 KiB"));

        await Get<Journal>(host).ExpectAsync("450");
    }

    [Fact]
    public async Task Earlier_service_uses_a_map_while_it_starts_and_stops()
    {
        IFloodMap<int> map = null!;
        var host = Build(services => services.AddFloodNode(TestHostHelpers.Configuration())
            .AddStep(_ => map.SetAsync("start", 1), _ => map.SetAsync("stop", 2)).AddFloodMap<int>("steps"));
        map = Get<IFloodMap<int>>(host);
        Assert.Empty(Get<RunningHandlers>(host).Floods);

        await host.StartAsync();
        await host.StopAsync();

        Assert.Equal([1, 2], (await map.GetAllAsync()).Values.Order());
    }

    [Fact]
    public async Task Maps_of_one_type_are_selected_by_name_and_their_subscribers_see_topic_and_key()
    {
        var host = await StartNodeAsync(services => services
            .AddFloodMap<int>("shop.prices").AddFloodMap<int>("shop.stock").AddFloodMap<int>("shop.prices"));
        await Get<Flood>(host).SubscribeAsync<int>(
            "shop.*", async context => Get<Journal>(host).Enqueue($"{context.Topic} {context.Key}"));

        await host.Services.GetRequiredKeyedService<IFloodMap<int>>("shop.prices").SetAsync("tea", 450);

        await Get<Journal>(host).ExpectAsync("shop.prices tea");
        Assert.Empty(await host.Services.GetRequiredKeyedService<IFloodMap<int>>("shop.stock").GetAllAsync());
        var ambiguity = Assert.Throws<InvalidOperationException>(() => Get<IFloodMap<int>>(host));
        Assert.Contains("[FromKeyedServices(\"shop.prices\")]", ambiguity.Message, StringComparison.Ordinal);
        Assert.Null(TestMessageContext.Create("orders", 1).Key);
    }

    [Fact]
    public async Task Wrong_registration_fails_the_start_and_names_the_mistake()
    {
        await FailsAsync("wildcard", StartNodeAsync(services => services.AddFloodMap<int>("prices.*")));
        await FailsAsync("'a' needs a flood", Build(services => services.AddFloodMap<int>("a")).StartAsync());
        await FailsAsync(
            "Rename", StartNodeAsync(services => services.AddFloodMap<int>("a").AddFloodMap<int>("a", "b")));
        await FailsAsync("task Counter needs a store", StartNodeAsync(AddCounter));
        await FailsAsync("IFloodMap", StartNodeAsync(services => services.AddFloodSingleton<Counter>("a"), NewStore));
        await FailsAsync(
            "share the name 'counter'",
            StartNodeAsync(services => AddCounter(services.AddFloodSingleton<Counter>("counter")), NewStore));

        static async Task FailsAsync(string text, Task start) =>
            Assert.Contains(text, (await Record.ExceptionAsync(() => start))?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Loss_reaches_the_handler_class_and_the_callback_and_is_logged_for_other_handlers()
    {
        var (journal, release) = (new Journal(), new TaskCompletionSource());
        var host = await StartNodeAsync(
            services => services.AddSingleton(journal).AddSingleton(release)
                .AddFloodSubscriber<Invalidator, string>(
                    "items", new() { OnMessagesLost = _ => journal.Enqueue("too") })
                .AddFloodSubscriber<BlockedHandler, string>("*"),
            ("OnLag", "skip"), ("MaxLag", "1 MiB"), ("MaxMessageSize", "64 KiB"));

        for (var i = 0; i < 600; i++) await Get<IFloodPublisher>(host).PublishAsync("items", $"{i,10_000}");
        release.SetResult();

        await journal.ExpectAsync("too");
        Assert.Equal(["lost", "disposed", "too"], journal.SkipWhile(line => line != "lost").Take(3));
        await _log.ExpectAsync("The subscription to '*' may have missed");
    }

    private static void AddCounter(IServiceCollection services) =>
        services.AddFloodMap<int>("counts").AddFloodSingleton<Counter>("counter");

    private static T Get<T>(IHost host)
        where T : notnull => host.Services.GetRequiredService<T>();

    private IHost Build(Action<IServiceCollection> add)
    {
        _hosts.Push(new HostBuilder().UseDefaultServiceProvider(options => options.ValidateScopes = true)
            .ConfigureServices(services => add(
                services.AddLogging(logging => logging.AddProvider(_log)).AddSingleton<Journal>().AddScoped<Session>()))
            .Build());
        return _hosts.Peek();
    }

    private async Task<IHost> StartNodeAsync(Action<IServiceCollection> add, params (string, string)[] settings)
    {
        var host = Build(services =>
            add(services.AddFloodNode(TestHostHelpers.Configuration([("PeerTimeout", "2 m"), .. settings]))));
        await host.StartAsync();
        return host;
    }

    private sealed class Journal : ConcurrentQueue<string>
    {
        public Task ExpectAsync(string line) => Eventually.Holds(() => this.Contains(line), $"'{line}' is recorded");
    }

    /// <summary>A scoped service that can only be disposed of asynchronously.</summary>
    private sealed class Session(Journal journal) : IAsyncDisposable
    {
        public void Write(string line) => journal.Enqueue(line);

        public async ValueTask DisposeAsync()
        {
            await Task.Yield();
            Write("disposed");
        }
    }

    /// <summary>Counts its runs in a map. Every run but the first lasts until it is cancelled.</summary>
    private sealed class Counter(IFloodMap<int> counts, Session session) : IFloodSingleton
    {
        public async Task RunAsync(SingletonContext context)
        {
            var run = await counts.GetValueOrDefaultAsync("runs", context.Cancellation) + 1;
            await counts.SetAsync("runs", run);
            session.Write($"run {run}");
            if (run > 1) await Task.Delay(Timeout.Infinite, context.Cancellation);
        }
    }

    private sealed class Pricer([FromKeyedServices("prices")] IFloodMap<int> prices, Journal journal)
        : IFloodHandler<string>
    {
        public async Task HandleAsync(MessageContext<string> context) =>
            journal.Enqueue($"{await prices.GetValueOrDefaultAsync(context.Value, context.Cancellation)}");
    }

    private class BlockedHandler(TaskCompletionSource release) : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context) => release.Task;
    }

    private sealed class Invalidator(TaskCompletionSource release, Session session)
        : BlockedHandler(release), IFloodLossHandler
    {
        public void OnMessagesLost(FloodEvent loss) => session.Write("lost");
    }
}
