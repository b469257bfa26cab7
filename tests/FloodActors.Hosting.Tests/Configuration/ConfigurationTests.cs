using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how application configuration maps to flood settings.</summary>
public sealed class ConfigurationTests
{
    [Fact]
    public async Task Settings_bind_from_configuration_and_the_flood_resolves_from_DI_and_the_registry()
    {
        var configuration = Configuration(
            ("Flood:NodeName", "one"), ("Flood:capacity", "7"), ("Flood:PeerTimeout", "00:00:04"),
                ("Flood:Seen:MaxAge", "2h"), ("Flood:LocalFrames", "False"),
            ("Flood:Peers:0", "127.0.0.1:1"), ("Prices:Capacity", "9"));
        using var host = await Start(Remote, akka => akka
            .WithFlood(configuration.GetSection("Flood"))
            .WithFlood<PricesKey>(o => (o.Name, o.Configuration, o.Configure) = ("prices",
                configuration.GetSection("Prices"), s => s with { MaxPeers = 3 })));

        var flood = host.Services.GetRequiredService<FloodHolderService>().Flood;
        Assert.Equal(
            ("one", 7, TimeSpan.FromSeconds(4), TimeSpan.FromHours(2), false, "127.0.0.1:1"),
            (flood.Settings.NodeName, flood.Settings.Capacity, flood.Settings.PeerTimeout, flood.Settings.SeenMaxAge,
                flood.Settings.LocalFrames, flood.Settings.Peers.Single()));
        var prices = host.Services.GetRequiredKeyedService<Flood>("prices");
        Assert.Equal((9, 3), (prices.Settings.Capacity, prices.Settings.MaxPeers));
        Assert.Equal(flood.Actor, host.Services.GetRequiredService<ActorRegistry>().Get<FloodKey>());
        Assert.Equal(prices.Actor, host.Services.GetRequiredService<IRequiredActor<PricesKey>>().ActorRef);
        Assert.Same(flood, Flood.Get(host.Services.GetRequiredService<ActorSystem>()));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("Flood:PeerTimeout"), InlineData("FLOOD:PEERTIMEOUT"), InlineData("FLOOD:PEER_TIMEOUT")]
    [InlineData("Flood:peer-timeout"), InlineData("flood:peerTimeout")]
    public void Configuration_keys_ignore_case_and_separators(string key)
    {
        var hocon = Hocon((key, "7s"), ("FLOOD:SEEN:MAXAGE", "2h"));
        Assert.Equal(("7s", "2h"), (hocon.GetString("flood.peer-timeout"), hocon.GetString("flood.seen.max-age")));
    }

    [Fact]
    public void Environment_spelling_wins_within_one_provider_and_an_empty_value_keeps_the_default()
    {
        var hocon = Hocon(
            ("Flood:Peers:0", "file:1"), ("Flood:Peers:1", "file:2"), ("FLOOD:PEERS", "host:1"),
            ("Flood:PeerTimeout", "5s"), ("FLOOD:PEER_TIMEOUT", "7s"), ("FLOOD:CAPACITY", ""), ("Flood:NodeName", ""));
        Assert.Equal(("host:1", "7s"), (hocon.GetString("flood.peers"), hocon.GetString("flood.peer-timeout")));
        Assert.False(hocon.HasPath("flood.capacity"));
        var second = Hocon(("Flood:Peers:0", ""), ("Flood:Peers:1", "a:1"));
        Assert.Equal("a:1", Assert.Single(second.GetStringList("flood.peers")));
    }

    [Theory]
    [InlineData("Flood:Capacitty", "7", "flood.capacitty is not a setting of FloodActors")]
    [InlineData("Flood:Capacity", "0", "flood.capacity = 0 is out of range: it must be 1 to")]
    [InlineData("Flood:PeerTimeout", "soon", "flood.peer-timeout = soon is wrong: it must be a duration")]
    [InlineData("Flood:Peers:0", "other-host", "flood.peers: 'other-host' cannot be dialled: write HOST:PORT")]
    [InlineData("Flood:Peers:0", "other-host:0", "flood.peers: 'other-host:0' cannot be dialled: write HOST:PORT")]
    [InlineData("Flood:Peers:0", "http://127.0.0.1:4102",
        "flood.peers: 'http://127.0.0.1:4102' cannot be dialled: it is not an Akka address; write HOST:PORT")]
    public async Task Invalid_setting_fails_startup_with_an_error_that_names_it(string key, string value,
        string expected)
    {
        var configuration = Configuration((key, value));
        using var host = Build(Remote, akka => akka.WithFlood(configuration.GetSection("Flood")));
        var thrown = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains(expected, thrown.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("port = many", "port = many is wrong: it must be a port from 0 to 65535")]
    [InlineData("hostname = \"node-1:4053\"", "hostname = node-1:4053 is neither a host name nor an address")]
    [InlineData("public-port = 70000", "public-port = 70000 is wrong: it must be a port from 0 to 65535")]
    public async Task Invalid_node_address_fails_startup_with_the_same_error_as_the_CLI(string setting,
        string expected)
    {
        using var host = Build($"{Remote}\nakka.remote.dot-netty.tcp {{ {setting} }}", akka => akka.WithFlood());
        var thrown = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains(expected, thrown.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Empty_JSON_lists_and_sections_are_accepted()
    {
        const string Json = """
            { "Flood": { "Peers": [], "Hyperion": { "Types": [] }, "Seen": {}, "NodeName": "", "Cluster": {},
                "Instances": {} } }
            """;
        var configuration = new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(Json))).Build();
        using var host = await Start(Remote, akka => akka.WithFlood(configuration.GetSection("Flood")));
        Assert.Empty(host.Services.GetRequiredService<FloodHolderService>().Flood.Settings.Peers);
        await host.StopAsync();
    }

    [Fact]
    public void Registering_two_floods_with_the_same_name_throws() =>
        Assert.Throws<FloodConfigurationException>(() =>
            Build(Remote, akka => akka.WithFlood().WithFlood<PricesKey>()).Services.GetRequiredService<ActorSystem>());

    private static Config Hocon(params (string Key, string Value)[] values) => ConfigurationToHoconConverter.Under(
        "flood", Configuration(values).GetSection("Flood"));
}
