using System.Collections.Concurrent;
using System.IO.Hashing;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Three hosted members of a consumer group that are given only the address of the first.</summary>
public sealed class SeedTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly int _seedPort = FreePort.Next();
    private readonly ConcurrentQueue<int> _handled = [];
    private readonly LogCollector _log = new();
    private readonly IHost?[] _hosts = new IHost?[3];

    private (string, string) Seeds => ("Seeds", $"127.0.0.1:{_seedPort}");

    public void Dispose()
    {
        foreach (var host in _hosts) host?.Dispose();
        _log.Dispose();
        _folder.Dispose();
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Each_job_runs_once_while_every_instance_including_the_seed_is_redeployed()
    {
        var published = 0;
        for (var i = 0; i < 3; i++) await StartAsync(i, Seeds);
        for (var i = 0; i < 3; i++)
        {
            foreach (var host in _hosts) await TestHostHelpers.WaitUntilReady(host!);
            await PublishAsync(i);
            await StopAsync(i);
            await PublishAsync((i + 1) % 3);
            await PublishAsync((i + 2) % 3);
            await FloodOf((i + 1) % 3).WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
            await Eventually.Holds(() => _handled.Distinct().Count() == published, "all jobs have run");
            await StartAsync(i, Seeds);
        }
        for (var i = 0; i < 3; i++) await StopAsync(i);
        Assert.Equal(Enumerable.Range(0, published), _handled.Order());

        async Task PublishAsync(int instance)
        {
            for (var n = 0; n < 40; n++) await FloodOf(instance).Topic<int>("jobs").PublishAsync(published++);
        }
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Member_with_a_store_rejoins_while_the_seed_is_down()
    {
        for (var i = 0; i < 3; i++) await StartAsync(i, Seeds);
        await FloodOf(2).WhenConnectedAsync(2).WaitAsync(Eventually.DefaultTimeout);
        await FloodOf(1).FlushAsync();
        await StopAsync(0);
        await StopAsync(2);
        await StartAsync(2, Seeds);
        await TestHostHelpers.WaitUntilReady(_hosts[2]!);
        await Task.WhenAll(StopAsync(1), StopAsync(2));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Group_in_a_star_of_peers_gets_a_warning_that_names_the_hub_and_Seeds()
    {
        await StartAsync(0);
        for (var i = 1; i < 3; i++) await StartAsync(i, ("Peers", $"127.0.0.1:{_seedPort}"), ("PeerTimeout", "2s"));
        Assert.Matches($"workers.*:{_seedPort}/.*Seeds", await _log.ExpectAsync("connected only through"));
        for (var i = 2; i >= 0; i--) await StopAsync(i);
    }

    [Fact]
    public async Task Single_instance_that_is_its_own_seed_becomes_ready_without_a_warning()
    {
        await StartAsync(0, Seeds, ("PeerTimeout", "2s"), ("Redial:Max", "100ms"));
        await FloodOf(0).WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        await TestHostHelpers.WaitUntilReady(_hosts[0]!);
        await FloodOf(0).Topic<int>("jobs").PublishAsync(1);
        await Eventually.Holds(() => !_handled.IsEmpty, "the job has run");
        await StopAsync(0);
        Assert.Empty(_log.Warnings);
    }

    [Fact]
    public async Task Learned_address_that_Akka_cannot_parse_does_not_keep_the_members_from_linking()
    {
        await StartAsync(0, Seeds);
        var address = $"akka.tcp://not a %name?@127.0.0.1:{_seedPort}/system/flood";
        var key = Convert.ToHexStringLower(XxHash128.Hash(Encoding.UTF8.GetBytes(address)));
        await FloodOf(0).Topic<string>("$flood.members")
            .AppendAsync(address, new AppendOptions { Key = key, Lifetime = TimeSpan.FromMinutes(3) }).OrThrow();
        for (var i = 1; i < 3; i++) await StartAsync(i, Seeds);
        await FloodOf(2).WhenConnectedAsync(2).WaitAsync(Eventually.DefaultTimeout);
        await TestHostHelpers.WaitUntilReady(_hosts[1]!);
        for (var i = 2; i >= 0; i--) await StopAsync(i);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Seed_that_is_listed_under_another_host_name_works_alone_without_a_warning()
    {
        await StartAsync(0, ("Seeds", $"localhost:{_seedPort}"), ("PeerTimeout", "2s"));
        await FloodOf(0).Topic<int>("jobs").PublishAsync(1);
        await Eventually.Holds(() => !_handled.IsEmpty, "the job has run");
        Assert.Empty(_log.Warnings);
        await StopAsync(0);
    }

    [Fact]
    public async Task Seed_without_a_port_fails_the_start()
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync(1, ("Seeds", "localhost")));
        Assert.StartsWith("flood.seeds: 'localhost' cannot be dialled", error.Message, StringComparison.Ordinal);
    }

    private Flood FloodOf(int instance) => _hosts[instance]!.Services.GetRequiredService<Flood>();

    private Task StartAsync(int instance, params (string, string)[] settings)
    {
        var builder = TestHostBuilder.Create();
        builder.Logging.AddProvider(_log);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(
        [
            ("Port", $"{(instance == 0 ? _seedPort : 0)}"), ("MessageId", "sequence"),
            ("Store:Path", _folder.PathOf($"{instance}.db")), .. settings,
        ])).AddHealthChecks();
        builder.Services.AddSingleton(new JobHandler(_handled)).AddFloodConsumer<JobHandler, int>("jobs", "workers");
        return (_hosts[instance] = builder.Build()).StartAsync();
    }

    private async Task StopAsync(int instance)
    {
        using var host = _hosts[instance]!;
        _hosts[instance] = null;
        await host.StopAsync();
    }

    private sealed class JobHandler(ConcurrentQueue<int> handled) : IFloodHandler<int>
    {
        public Task HandleAsync(MessageContext<int> context)
        {
            handled.Enqueue(context.Value);
            return Task.CompletedTask;
        }
    }
}
