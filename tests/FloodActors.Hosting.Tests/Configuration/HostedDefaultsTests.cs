using Akka.Actor;
using Akka.Hosting;
using Akka.Serialization;
using FloodActors.Actors;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that an actor system has the library's defaults before any flood starts.</summary>
public sealed class HostedDefaultsTests
{
    [Fact]
    public void Own_dispatcher_setting_does_not_replace_the_defaults()
    {
        var builder = new AkkaConfigurationBuilder(new ServiceCollection(), "plain").WithFlood()
            .AddHocon("flood.listener-dispatcher.may-block = on", HoconAddMode.Prepend);
        using var system = ActorSystem.Create("plain", builder.Configuration.Value);
        Assert.True(system.Dispatchers.HasDispatcher("flood.dispatcher"));
    }

    [Fact]
    public async Task System_that_is_created_from_the_hocon_of_a_builder_has_the_defaults()
    {
        var builder = new AkkaConfigurationBuilder(new ServiceCollection(), "defaults")
            .WithFlood().AddHocon("flood.capacity = 7", HoconAddMode.Append);

        using var system = ActorSystem.Create("defaults", builder.Configuration.Value);

        Assert.Equal(30, system.Dispatchers.Lookup("flood.dispatcher").Throughput);
        Assert.Equal(7, Flood.Get(system).Settings.Capacity);
        var mailbox = new FloodMailbox(system.Settings, builder.Configuration.Value.GetConfig(FloodMailbox.ConfigPath));
        Assert.False(mailbox.Create(ActorRefs.Nobody, system).HasMessages);
        await system.Terminate();
    }

    [Fact]
    public async Task System_that_replaces_the_link_serializer_has_the_defaults()
    {
        var hocon = $"akka.actor.serializers.flood = \"{typeof(NullSerializer).AssemblyQualifiedName}\"";
        await using var provider = new ServiceCollection()
            .AddAkka("defaults", akka => akka.WithFlood().AddHocon(hocon, HoconAddMode.Prepend)).BuildServiceProvider();

        Assert.Equal(100, provider.GetRequiredService<ActorSystem>().Settings.Config.GetInt("flood.capacity"));
    }
}
