using Akka.Actor;
using Akka.Actor.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>After a graceful restart, each form of subscriber resumes at its own position or is notified.</summary>
public sealed class SubscriberPositionTests : InFolder, IAsyncLifetime
{
    /// <summary>More than the history that a starting node gets anyway.</summary>
    private const int Burst = 150;

    private readonly Recorder _recorder = new();
    private readonly LogCollector _log = new();
    private IHost? _peer;
    private int _published;

    public enum Form
    {
        LambdaAfterSync,
        LambdaWithoutNotices,
        AllTopics,
        Stream,
    }

    private Flood Peer => _peer!.Services.GetRequiredService<Flood>();

    private SubscriptionOptions Options => new() { OnMessagesLost = _recorder.Notices.Enqueue };

    public Task InitializeAsync() => (_peer = Build("peer", hasStore: false, _ => { })).StartAsync();

    public Task DisposeAsync()
    {
        _peer?.Dispose();
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Enumeration_resumes_at_the_message_that_its_loop_had_not_finished(bool hasStore)
    {
        IAsyncEnumerator<TopicMessage<int>> loop = null!;
        await RunAsync(hasStore, async flood =>
        {
            loop = Numbers(flood).MessagesAsync().GetAsyncEnumerator();
            await ReceiveAsync(flood);
            for (var i = 0; i < 10; i++) await loop.MoveNextAsync();
        }, services => services.AddStep(stop: ReceiveAsync).AddStep(stop: _ => loop.DisposeAsync().AsTask()));

        await RunAsync(hasStore, async flood =>
        {
            await ReceiveAsync(flood);
            var messages = Numbers(flood).MessagesAsync(onEvent: _recorder.Notices.Enqueue);
            await Numbers(flood).PublishAsync(0);
            var values = await messages.Select(message => message.Value).TakeWhile(value => value > 0).ToListAsync();
            Assert.Equal(Enumerable.Range(10, _published - 9), values);
        });

        Assert.Empty(_recorder.Notices);
    }

    [Theory]
    [InlineData(Form.LambdaAfterSync, true), InlineData(Form.LambdaAfterSync, false)]
    [InlineData(Form.LambdaWithoutNotices, true), InlineData(Form.LambdaWithoutNotices, false)]
    [InlineData(Form.AllTopics, false), InlineData(Form.Stream, true), InlineData(Form.Stream, false)]
    public async Task Subscriber_that_does_not_resume_keeps_its_start_and_is_notified(Form form, bool hasStore)
    {
        await RunAsync(hasStore, flood => SubscribeAsync(flood, form));

        await RunAsync(hasStore, async flood =>
        {
            await ReceiveAsync(flood);
            await SubscribeAsync(flood, form);
            await Eventually.Holds(
                () => form is Form.LambdaWithoutNotices or Form.Stream
                    ? _log.Warnings.Any(line => line.Contains("may have missed messages", StringComparison.Ordinal))
                    : _recorder.Notices.Any(notice => notice is SubscriberLagged { Skipped: >= Burst }),
                "the loss is reported");
        });

        Assert.Empty(_recorder.Handled);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Subscriber_that_does_not_resume_gets_no_notice_if_it_has_missed_nothing(bool hasStore)
    {
        for (var run = 0; run < 2; run++)
        {
            await RunAsync(hasStore, async flood =>
            {
                for (var i = 0; i < Burst; i++) await flood.Topic<int>("other").PublishAsync(i);
                await SubscribeAsync(flood, Form.LambdaAfterSync);
                await ReceiveAsync(flood);
                await WhenHandledAsync();
            });
        }

        Assert.Empty(_recorder.Notices);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Handler_class_repeats_nothing_beside_a_subscriber_that_had_stopped_earlier(bool hasStore)
    {
        var feed = new Recorder();
        FloodSubscription subscription = null!;
        for (var run = 0; run < 2; run++)
        {
            await RunAsync(
                hasStore, async flood => subscription = await Numbers(flood).SubscribeAsync(feed.HandleAsync),
                services => services.AddFloodSubscriber<Recorder, int>("numbers", Options).AddStep(stop: async flood =>
                {
                    await flood.WhenCaughtUpAsync();
                    await subscription.DrainAsync(CancellationToken.None);
                    await ReceiveAsync(flood);
                }));
        }

        Assert.Equal(Enumerable.Range(1, 2 * Burst), _recorder.Handled);
        Assert.Equal(Enumerable.Range(1, Burst), feed.Handled);
    }

    [Theory]
    [InlineData(StartPosition.Now, 0), InlineData(StartPosition.Oldest, 100)]
    public async Task Handler_class_without_a_store_gets_history_again_only_if_it_asks(StartPosition start, int repeats)
    {
        for (var run = 0; run < 2; run++)
        {
            await RunAsync(hasStore: false, ReceiveAsync, services => services
                .AddStep(start: flood => flood.WhenCaughtUpAsync())
                .AddFloodSubscriber<Recorder, int>("numbers", Options with { Start = start }));
        }

        Assert.Equal(_published + repeats, _recorder.Handled.Count);
        Assert.Empty(_recorder.Notices);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Call_that_is_running_at_the_stop_repeats_only_if_it_is_cancelled(bool isCancelled)
    {
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource();
        await RunAsync(hasStore: true, _ => Task.CompletedTask, services => services.AddStep(stop: async flood =>
        {
            var subscription = await Numbers(flood).SubscribeAsync(async context =>
            {
                entered.SetResult();
                await Task.WhenAny(released.Task.WaitAsync(context.Cancellation));
            });
            await Numbers(flood).PublishAsync(++_published);
            await entered.Task;
            var stopped = subscription.StopAsync(new CancellationToken(isCancelled));
            await flood.StatsAsync();
            released.SetResult();
            await stopped;
        }));

        await RunAsync(hasStore: true, flood => Numbers(flood).SubscribeAsync(_recorder.HandleAsync));

        Assert.Equal(isCancelled ? [1] : [], _recorder.Handled.ToArray());
    }

    [Fact]
    public async Task Peer_with_a_store_keeps_the_positions_across_its_own_restart()
    {
        for (var run = 0; run < 2; run++)
        {
            using (_peer) await _peer!.StopAsync();
            await (_peer = Build("peer", hasStore: true, _ => { })).StartAsync();
            await RunAsync(
                hasStore: false, ReceiveAsync, services => services.AddFloodSubscriber<Recorder, int>("numbers"));
        }

        Assert.Equal(Enumerable.Range(1, _published), _recorder.Handled);
    }

    [Fact]
    public async Task Lambda_of_a_service_resumes_if_the_host_starts_long_after_the_node()
    {
        await RunAsync(hasStore: true, SubscribeLambdaAsync);
        using var host = Build("app", hasStore: true, services => services.AddStep(start: SubscribeLambdaAsync));
        var flood = host.Services.GetRequiredService<Flood>();
        await Task.WhenAll(flood.WhenConnectedAsync(1), Peer.WhenConnectedAsync(1));
        await ReceiveAsync(flood);
        await Task.Delay(TimeSpan.FromSeconds(3)); // longer than the grace period after the start of the node

        await host.StartAsync();
        await host.StopAsync();

        Assert.Empty(_recorder.Notices);
        Assert.Equal(Enumerable.Range(1, Burst), _recorder.Handled);

        Task SubscribeLambdaAsync(Flood node) => Numbers(node).SubscribeAsync(_recorder.HandleAsync, Options);
    }

    private static FloodTopic<int> Numbers(Flood flood) => flood.Topic<int>("numbers");

    private async Task SubscribeAsync(Flood flood, Form form)
    {
        if (form is Form.LambdaAfterSync or Form.LambdaWithoutNotices) await flood.WhenCaughtUpAsync();
        await (form switch
        {
            Form.LambdaAfterSync => Numbers(flood).SubscribeAsync(_recorder.HandleAsync, Options),
            Form.LambdaWithoutNotices => Numbers(flood).SubscribeAsync(_recorder.HandleAsync),
            Form.AllTopics => flood.SubscribeAsync(((ActorRefWithCell)flood.Actor).Underlying.System.ActorOf(
                actor => actor.Receive<FloodEvent>((@event, _) => _recorder.Notices.Enqueue(@event)))),
            _ => ConnectStreamAsync(flood),
        });
    }

    private static Task ConnectStreamAsync(Flood flood)
    {
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var endpoint = ((ActorRefWithCell)flood.Actor).Underlying.System.ActorOf(actor =>
            actor.Receive<object>((message, context) =>
            {
                if (message is StreamPeerOpened or StreamPeerSend) context.Sender.Tell(new StreamPeerRequest(4096));
                opened.TrySetResult();
            }));
        flood.OpenStreamPeer(peer: new StreamPeer("stream"), endpoint: endpoint);
        return opened.Task;
    }

    private Task WhenHandledAsync() =>
        Eventually.Holds(() => _recorder.Handled.Contains(_published), "the last message has been handled");

    /// <summary>Publishes on the peer, and waits until the node has acknowledged the messages.</summary>
    private async Task ReceiveAsync(Flood flood)
    {
        for (var i = 0; i < Burst; i++) await Numbers(Peer).PublishAsync(++_published);
        await Peer.FlushAsync();
    }

    /// <summary>Starts and stops the application. <paramref name="body"/> is the last step of its startup.</summary>
    private async Task RunAsync(bool hasStore, Func<Flood, Task> body, Action<IServiceCollection>? add = null)
    {
        using var host = Build("app", hasStore, services =>
        {
            services.AddStep(start: async flood =>
            {
                await flood.WhenConnectedAsync(1);
                await Peer.WhenConnectedAsync(1);
            });
            add?.Invoke(services);
            services.AddStep(start: body);
        });
        await host.StartAsync();
        await host.StopAsync();
    }

    private IHost Build(string name, bool hasStore, Action<IServiceCollection> add)
    {
        List<(string, string)> settings = [("NodeName", name), ("PeerTimeout", "2m"), ("LeaveTimeout", "1m")];
        if (name == "app") settings.Add(("Peers", TestHostHelpers.AddressOf(_peer!)));
        if (hasStore) settings.Add(("Store:Path", Path.Combine(Folder, $"{name}.db")));
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration([.. settings]));
        add(builder.Services.AddSingleton(_recorder));
        return builder.Build();
    }
}
