using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>The readiness and the messages of a node with seeds whose last peer stops.</summary>
public sealed class LastPeerTests
{
    private readonly int _seedPort = FreePort.Next();
    private readonly ConcurrentQueue<int> _handled = [];

    private (string, string) AsSeed => ("Port", $"{_seedPort}");

    [Fact]
    public async Task Member_without_peers_is_degraded_if_it_requires_two()
    {
        using var seed = await StartAsync([AsSeed]);
        using var member = await StartAsync([], readyPeers: 2);
        await FloodOf(member).WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        await seed.StopAsync();
        await WaitUntilAloneAsync(member);
        Assert.Equal(HealthStatus.Degraded, (await TestHostHelpers.Health(member)).Ready);
        await member.StopAsync();
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(true, HealthStatus.Healthy), InlineData(false, HealthStatus.Degraded)]
    public async Task Readiness_check_names_a_lost_peer_and_passes_only_with_StayReady(bool stays, HealthStatus status)
    {
        using var proxy = new TcpProxy(_seedPort);
        var seeds = ("Seeds", $"127.0.0.1:{proxy.Port}");
        using var seed = await StartAsync(
            [AsSeed, seeds, ("PublicPort", $"{proxy.Port}"), ("MemberHosts", "127.0.0.2")]);
        using var member = await StartAsync([seeds, ("StayReady", $"{stays}")]);
        await TestHostHelpers.WaitUntilReady(member);
        // A flood whose actor is stopped says no goodbye, like a killed process.
        proxy.Cut();
        seed.Services.GetRequiredService<Akka.Actor.ActorSystem>().Stop(FloodOf(seed).Actor);
        await seed.StopAsync();
        await WaitUntilAloneAsync(member);
        var check = (await TestHostHelpers.CheckHealth(member)).Entries["flood-ready"];
        Assert.Equal(status, check.Status);
        Assert.EndsWith($"lost peers: 127.0.0.1:{proxy.Port}", check.Description, StringComparison.Ordinal);
        await member.StopAsync();
    }

    [Fact]
    public async Task Successor_at_a_new_address_handles_what_was_published_during_and_after_a_graceful_stop()
    {
        using var publisher = await StartAsync([AsSeed]);
        var published = 0;
        // Services stop in reverse order, so this one publishes between the stops of the handler and the node.
        using var subscriber = await StartAsync(
            [], services => AddHandler(services.AddHostedService(_ => new StopAction(PublishAsync))));
        await TestHostHelpers.WaitUntilReady(subscriber);
        await subscriber.StopAsync();
        await WaitUntilAloneAsync(publisher);
        Assert.Empty(_handled);
        await PublishAsync();
        Assert.False((await FloodOf(publisher).FlushAsync()).IsComplete);

        using var successor = await StartAsync([], AddHandler);
        await Eventually.Holds(() => _handled.Contains(published - 1), "the last message is handled");
        Assert.Equal(Enumerable.Range(0, 1000), _handled);
        await Task.WhenAll(successor.StopAsync(), publisher.StopAsync());

        void AddHandler(IServiceCollection services) =>
            services.AddSingleton(new Handler(_handled)).AddFloodSubscriber<Handler, int>("numbers");

        async Task PublishAsync()
        {
            for (var n = 0; n < 500; n++) await FloodOf(publisher).Topic<int>("numbers").PublishAsync(published++);
            await FloodOf(publisher).FlushAsync();
        }
    }

    private static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    private static Task WaitUntilAloneAsync(IHost host) =>
        Eventually.HoldsAsync(async () => (await FloodOf(host).StatsAsync()).Peers == 0, "the peer has gone");

    private async Task<IHost> StartAsync(
        (string Key, string)[] settings, Action<IServiceCollection>? configure = null, int readyPeers = 1)
    {
        var builder = TestHostBuilder.Create();
        var all = settings.Append((Key: "Seeds", $"127.0.0.1:{_seedPort}")).DistinctBy(setting => setting.Key);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration([.. all]), node => node.ReadyPeers = readyPeers)
            .AddHealthChecks();
        configure?.Invoke(builder.Services);
        return await builder.BuildAndStartAsync();
    }

    private sealed class Handler(ConcurrentQueue<int> handled) : IFloodHandler<int>
    {
        public Task HandleAsync(MessageContext<int> context)
        {
            handled.Enqueue(context.Value);
            return Task.CompletedTask;
        }
    }

    private sealed class StopAction(Func<Task> action) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => action();
    }
}
