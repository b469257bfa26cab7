using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Counts what subscribers see while their application starts, stops and restarts.</summary>
public sealed class RestartTests : IDisposable
{
    /// <summary>More than the history that a starting node gets anyway.</summary>
    private const int Burst = 150;

    private readonly TempFolder _folder = new();
    private readonly List<IHost> _peers = [];
    private readonly Recorder _recorder = new();
    private string _ids = "content";
    private string _rules = "";
    private int _published;

    public enum Kind
    {
        Class,
        Lambda,
        Actor,
    }

    public void Dispose()
    {
        foreach (var peer in _peers) peer.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(null, StartPosition.Now, ""), InlineData("audit", StartPosition.Now, "")]
    [InlineData(null, StartPosition.Live, ""), InlineData(null, StartPosition.Oldest, "other: capacity = 5")]
    public async Task Handler_gets_what_was_published_during_a_migration(string? name, StartPosition at, string rules)
    {
        _rules = rules;
        using var host = Build("app", hasStore: name is not null, services => services
            // Without a catch-up window, the node keeps messages only once it has learned of the host's startup.
            .AddStep(start: flood => flood.StatsAsync()).AddStep(start: PublishAsync)
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = name, Start = at }),
            ("CatchUpWindow", "0s"));

        await host.StartAsync();

        Assert.Equal(await PublishLastAsync(host), _recorder.Handled);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Migration_beyond_max_lag_is_not_blocked_and_the_handler_gets_a_notice(bool hasStore)
    {
        _rules = hasStore ? "numbers: store = off" : "";
        using var host = Build("app", hasStore, services => services
            .AddStep(start: async flood =>
            {
                for (var i = 0; i < 10; i++) await PublishAsync(flood);
            })
            .AddFloodSubscriber<Recorder, int>("numbers", Options),
            ("OnLag", "wait"), ("MaxLag", "64KiB"), ("MaxMessageSize", "16KiB"));

        await host.StartAsync();
        await PublishLastAsync(host);

        var notice = Assert.IsType<SubscriberLagged>(Assert.Single(_recorder.Notices));
        Assert.Equal(_published, notice.Skipped + _recorder.Handled.Count);
    }

    [Theory]
    [InlineData(Kind.Class, false, false, "content", 1, ""), InlineData(Kind.Class, true, true, "sequence", 2, "")]
    [InlineData(Kind.Lambda, false, true, "sequence", 2, ""), InlineData(Kind.Lambda, true, false, "content", 1, "")]
    [InlineData(Kind.Actor, false, false, "content", 2, "other: capacity = 5")]
    [InlineData(Kind.Actor, true, true, "sequence", 1, "other: store = off")]
    public async Task Next_run_gets_what_arrived_after_the_subscriber_had_stopped(
        Kind kind, bool hasStore, bool peersHaveStores, string ids, int peers, string rules)
    {
        (_ids, _rules) = (ids, rules);
        for (var i = 0; i < peers; i++) await AddPeerAsync(peersHaveStores);
        using (var first = Build("app", hasStore, services => Add(services.AddStep(stop: ReceiveAsync), kind)))
        {
            await first.StartAsync();
            await ReceiveAsync(FloodOf(first));
            await PublishLastAsync(first);
            await first.StopAsync();
        }
        var firstRun = _recorder.Handled.Count;
        await PublishAsync(FloodOf(_peers[0]));

        using var second = Build("app", hasStore, services => Add(services.AddStep(start: ReceiveAsync), kind));
        await second.StartAsync();

        Assert.Equal(await PublishLastAsync(second), _recorder.Handled.Distinct().Order());
        Assert.Distinct(_recorder.Handled.Skip(kind == Kind.Class && hasStore ? 0 : firstRun));
        Assert.Empty(_recorder.Notices);
    }

    [Theory]
    [InlineData(Kind.Class, true), InlineData(Kind.Class, false), InlineData(Kind.Actor, false)]
    public async Task Next_run_gets_the_backlog_that_the_shutdown_abandoned(Kind kind, bool hasStore)
    {
        if (!hasStore) await AddPeerAsync(hasStore: false);
        _recorder.Gate = new TaskCompletionSource();
        using (var first = Build("app", hasStore, services => Add(services, kind, disposes: false)))
        {
            await first.StartAsync();
            await PublishAsync(FloodOf(first));
            await PublishAsync(FloodOf(first));
            await first.StopAsync(new CancellationToken(canceled: true));
        }
        _recorder.Gate = null;

        using var second = Build("app", hasStore, services => Add(services.AddStep(start: ReceiveAsync), kind));
        await second.StartAsync();

        Assert.Equal(await PublishLastAsync(second), _recorder.Handled);
    }

    [Fact]
    public async Task Next_run_gets_a_notice_if_the_abandoned_backlog_has_left_the_window_of_its_peer()
    {
        await AddPeerAsync(hasStore: false, ("MaxLag", "64KiB"), ("MaxMessageSize", "16KiB"));
        _recorder.Gate = new TaskCompletionSource();
        using (var first = Build("app", hasStore: false, services => Add(services, Kind.Class)))
        {
            await first.StartAsync();
            for (var i = 0; i < 10; i++) await ReceiveAsync(FloodOf(first));
            await first.StopAsync(new CancellationToken(canceled: true));
        }
        _recorder.Gate = null;

        using var second = Build("app", hasStore: false, services => Add(services, Kind.Class));
        await second.StartAsync();

        await Eventually.Holds(() => _recorder.Notices.OfType<MessagesMissed>().Any(), "the loss is reported");
        Assert.DoesNotContain(1, _recorder.Handled);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Next_run_gets_the_notice_of_a_loss_that_was_found_after_the_subscriber_had_stopped(bool hasStore)
    {
        await AddPeerAsync(hasStore: false);
        using (var first = Build(
            "app", hasStore, services => Add(services.AddStep(stop: MissAsync), Kind.Class),
            ("MaxMessageSize", "1KiB")))
        {
            await first.StartAsync();
            await ReceiveAsync(FloodOf(first));
            await first.StopAsync();
        }
        Assert.Empty(_recorder.Notices);

        using var second = Build("app", hasStore, services => Add(services, Kind.Class));
        await second.StartAsync();

        await Eventually.Holds(() => _recorder.Notices.OfType<MessagesMissed>().Any(), "the loss is reported");

        async Task MissAsync(Flood flood)
        {
            await FloodOf(_peers[0]).Topic<string>("other").PublishAsync(new string('x', 2000));
            await ReceiveAsync(flood);
        }
    }

    [Fact]
    public async Task Lambda_resumes_if_the_peer_that_remembers_its_node_links_after_it_has_subscribed()
    {
        await AddPeerAsync(hasStore: false);
        using (var first = Build("app", hasStore: false, services => Add(services, Kind.Lambda)))
        {
            await first.StartAsync();
            await FloodOf(first).WhenConnectedAsync(1);
            await FloodOf(_peers[0]).WhenConnectedAsync(1);
            await first.StopAsync();
        }
        using var oldPeer = _peers[0];
        _peers.Clear();
        _peers.Add(Build("new-peer", hasStore: false, _ => { }));
        await _peers[0].StartAsync();
        await using var map = await FloodOf(_peers[0]).MapAsync<int>("numbers");
        await map.SetAsync("key", ++_published);
        using var second = Build(
            "app", hasStore: false, services => Add(services.AddStep(start: ReceiveAsync), Kind.Lambda));
        await second.StartAsync();
        var published = await PublishLastAsync(second);

        await FloodOf(second).ConnectAsync(TestHostHelpers.AddressOf(oldPeer));

        await Eventually.Holds(() => _recorder.Handled.Count >= _published, "the earlier messages are handled");
        Assert.Equal(published, _recorder.Handled.Order());
        Assert.Equal(Burst, _recorder.LateCount);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Next_run_gets_what_a_run_received_whose_start_failed(bool hasStore)
    {
        await AddPeerAsync(hasStore: false);
        using (var first = Build("app", hasStore, services => Add(
            services.AddStep(start: ReceiveAsync).AddStep(start: _ => throw new IOException()), Kind.Class)))
            await Assert.ThrowsAsync<IOException>(() => first.StartAsync());

        using var second = Build("app", hasStore, services => Add(services.AddStep(start: ReceiveAsync), Kind.Class));
        await second.StartAsync();

        Assert.Equal(await PublishLastAsync(second), _recorder.Handled);
    }

    [Fact]
    public async Task Next_run_gets_what_was_published_while_the_node_left_its_cluster()
    {
        // No other member will take the messages, so the leave lasts for its whole timeout.
        var section = TestHostHelpers.Configuration(
            ("LeaveTimeout", "500ms"), ("Store:Path", _folder.PathOf("app.db")));
        using (var first = await StartAsync())
        {
            CoordinatedShutdown.Get(first.Services.GetRequiredService<ActorSystem>()).AddTask(
                CoordinatedShutdown.PhaseClusterExiting, "publish", async () =>
                {
                    await PublishAsync(FloodOf(first));
                    return Akka.Done.Instance;
                });
            await first.StopAsync();
        }

        using var second = await StartAsync();
        await PublishLastAsync(second);

        Assert.Equal(Enumerable.Range(1, Burst + 1), _recorder.Handled);

        Task<IHost> StartAsync() => TestHostHelpers.Start(
            TestHostHelpers.Clustered, akka => akka.WithClusteredFlood(section),
            services => Add(services.AddSingleton(_recorder), Kind.Class));
    }

    [Fact]
    public async Task Run_that_stops_before_it_has_subscribed_passes_the_backlog_on()
    {
        using (var first = Build(
            "app", hasStore: true, services => Add(services.AddStep(stop: PublishAsync), Kind.Lambda)))
        {
            await first.StartAsync();
            await first.StopAsync();
        }
        using (var second = Build("app", hasStore: true, _ => { }))
        {
            await second.StartAsync();
            await second.StopAsync();
        }

        using var third = Build("app", hasStore: true, services => Add(services, Kind.Lambda));
        await third.StartAsync();

        Assert.Equal(await PublishLastAsync(third), _recorder.Handled);
    }

    [Fact]
    public async Task Next_run_gets_unhandled_keyed_values_once_and_a_notice_for_a_topic_that_is_not_stored()
    {
        _rules = "ticks: store = off";
        for (var run = 0; run < 3; run++)
        {
            using var host = Build("app", hasStore: true, services => Add(
                services.AddStep(stop: run == 0 ? WriteAsync : null)
                    .AddFloodSubscriber<Recorder, int>("ticks", Options),
                Kind.Class));
            await host.StartAsync();
            await host.StopAsync();
        }

        Assert.Equal([7], _recorder.Handled);
        Assert.IsType<SubscriberLagged>(Assert.Single(_recorder.Notices));

        static async Task WriteAsync(Flood flood)
        {
            await flood.Topic<int>("ticks").PublishAsync(1);
            await using var map = await flood.MapAsync<int>("numbers");
            await map.SetAsync("key", 7);
        }
    }

    [Fact]
    public async Task Lambda_starts_with_the_next_message_in_a_first_run_after_a_sync_wait_or_when_it_resubscribes()
    {
        Func<Flood, Task>[] preludes =
        [
            _ => Task.CompletedTask, flood => flood.WhenCaughtUpAsync(),
            async flood => await (await flood.SubscribeAsync<int>("numbers", _ => Task.CompletedTask)).DisposeAsync(),
        ];
        foreach (var prelude in preludes)
        {
            _recorder.Handled.Clear();
            using var host = Build("app", hasStore: true, services =>
                Add(services.AddStep(start: PublishAsync).AddStep(start: prelude), Kind.Lambda));
            await host.StartAsync();
            await PublishLastAsync(host);
            Assert.Equal([_published], _recorder.Handled);
        }
    }

    private SubscriptionOptions Options => new() { OnMessagesLost = _recorder.Notices.Enqueue };

    private static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    private void Add(IServiceCollection services, Kind kind, bool disposes = true)
    {
        FloodSubscription? subscription = null;
        if (kind == Kind.Class) services.AddFloodSubscriber<Recorder, int>("numbers", Options);
        else
            services.AddStep(
                start: async flood => subscription = await (kind == Kind.Lambda
                    ? flood.Topic<int>("numbers").SubscribeAsync(_recorder.HandleAsync, Options)
                    : flood.Topic<int>("numbers").SubscribeAsync(CreateActor(flood), Options)),
                stop: disposes ? _ => subscription!.DisposeAsync().AsTask() : null);
    }

    private IActorRef CreateActor(Flood flood) =>
        ((ActorRefWithCell)flood.Actor).Underlying.System.ActorOf(Props.Create(() => new RecordingActor(_recorder)));

    private async Task PublishAsync(Flood flood)
    {
        for (var i = 0; i < Burst; i++) await flood.Topic<int>("numbers").PublishAsync(++_published);
    }

    /// <summary>Publishes on every peer, and waits until the node has acknowledged the messages.</summary>
    private async Task ReceiveAsync(Flood flood)
    {
        foreach (var peer in _peers.Select(FloodOf))
        {
            await Task.WhenAll(flood.WhenConnectedAsync(_peers.Count), peer.WhenConnectedAsync(_peers.Count));
            await PublishAsync(peer);
            await peer.FlushAsync();
        }
    }

    /// <summary>Waits until a new message has been handled, and returns all that were published.</summary>
    private async Task<IEnumerable<int>> PublishLastAsync(IHost host)
    {
        await FloodOf(host).Topic<int>("numbers").PublishAsync(++_published);
        await Eventually.Holds(() => _recorder.Handled.Contains(_published), "the last message has been handled");
        return Enumerable.Range(1, _published);
    }

    private async Task AddPeerAsync(bool hasStore, params (string, string)[] settings)
    {
        _peers.Add(Build($"peer-{_peers.Count}", hasStore, _ => { }, settings));
        await _peers[^1].StartAsync();
    }

    /// <summary>Builds a host that dials the peers.</summary>
    private IHost Build(string name, bool hasStore, Action<IServiceCollection> add, params (string, string)[] more)
    {
        (string Key, string Value)[] settings =
        [
            ("NodeName", name), ("MessageId", _ids), ("Topics", _rules), ("PeerTimeout", "2m"), ("LeaveTimeout", "1m"),
            ("Peers", string.Join(',', _peers.Select(TestHostHelpers.AddressOf))),
            ("Store:Path", hasStore ? _folder.PathOf($"{name}.db") : ""), .. more,
        ];
        var section = TestHostHelpers.Configuration([.. settings.Where(setting => setting.Value.Length > 0)]);
        var builder = TestHostBuilder.Create();
        // The cases with sequence ids also cover an application's own actor system.
        if (_ids == "content") builder.Services.AddFloodNode(section);
        else
            builder.Services.AddAkka(
                "own", akka => akka.AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend).WithFlood(section))
                .AddFlood();
        add(builder.Services.AddSingleton(_recorder));
        return builder.Build();
    }

    internal sealed class Recorder : IFloodHandler<int>
    {
        public ConcurrentQueue<int> Handled { get; } = [];

        public ConcurrentQueue<FloodEvent> Notices { get; } = [];

        public int LateCount { get; private set; }

        public TaskCompletionSource? Gate { get; set; }

        public async Task HandleAsync(MessageContext<int> context)
        {
            if (Gate is { } gate) await gate.Task.WaitAsync(context.Cancellation);
            if (context.Message.IsLate) LateCount++;
            Handled.Enqueue(context.Value);
        }
    }

    internal sealed class RecordingActor : ReceiveActor
    {
        public RecordingActor(Recorder recorder) => ReceiveAsync<TopicMessage<int>>(async message =>
        {
            if (recorder.Gate is { } gate) await gate.Task;
            recorder.Handled.Enqueue(message.Value);
        });
    }
}
