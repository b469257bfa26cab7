using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Hosting;
using Akka.Remote.Hosting;
using FloodActors.Hosting;
using FloodActors.PubSub;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Adapters.Tests.Mediator;

public sealed class HostedMediatorTests
{
    private const string TransportClass = "akka.remote.dot-netty.tcp.transport-class";

    [Fact]
    public async Task WithFloodPubSub_registers_the_mediator_under_Akkas_key_and_keeps_Akkas_transport()
    {
        using var host = Build(akka => akka.WithFloodPubSub("web"));
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        var subscriber = await RecordingSubscriber.SubscribeAsync(system, "prices", mediator: MediatorOf(host));
        MediatorOf(host).Tell(new Publish("prices", "EUR 1.09"));

        await subscriber.ExpectAsync("EUR 1.09");
        Assert.Equal(FloodPubSub.Get(system).Mediator, MediatorOf(host));
        Assert.Equal("web", DistributedPubSubSettings.Create(system).Role);
        Assert.StartsWith("Akka.Remote", system.Settings.Config.GetString(TransportClass));
        await host.StopAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WithClusteredFlood_configures_the_mediators_flood_in_either_order(bool isMediatorFirst)
    {
        using var host = Build(akka =>
        {
            if (isMediatorFirst) akka.WithFloodPubSub();
            akka.WithClusteredFlood(options => options.Configure = settings => settings with { Capacity = 77 });
            if (!isMediatorFirst) akka.WithFloodPubSub();
        });
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        Assert.Equal(FloodPubSub.Get(system).Mediator, MediatorOf(host));
        Assert.Equal(77, Flood.Get(system).Settings.Capacity);
        Assert.StartsWith("FloodActors", system.Settings.Config.GetString(TransportClass));
        await host.StopAsync();
    }

    [Fact]
    public async Task WithFloodPubSub_after_WithDistributedPubSub_fails_and_names_the_call_to_remove()
    {
        using var host = Build(akka => akka.WithDistributedPubSub("").WithFloodPubSub());

        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => host.StartAsync());

        Assert.Contains("Remove WithDistributedPubSub", error.Message);
    }

    private static IActorRef MediatorOf(IHost host) =>
        host.Services.GetRequiredService<IRequiredActor<DistributedPubSub>>().ActorRef;

    private static IHost Build(Action<AkkaConfigurationBuilder> configure)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddAkka("shop", akka => configure(akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", 0)
            .WithClustering(new ClusterOptions { Roles = ["web"] })));
        return builder.Build();
    }
}
