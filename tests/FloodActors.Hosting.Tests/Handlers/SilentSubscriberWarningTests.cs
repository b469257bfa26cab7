using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the warnings for mistakes that leave a handler without messages.</summary>
public sealed class SilentSubscriberWarningTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LogCollector _log = new();

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Topics_patterns_and_groups_that_differ_only_in_case_get_one_warning_each()
    {
        using var host = await StartAsync(services => services.AddFloodSubscriber<Subscribed, int>("Orders")
            .AddFloodSubscriber<Subscribed, int>("EU.*").AddFloodSubscriber<Subscribed, int>("asia.*"));
        var flood = host.Services.GetRequiredService<Flood>();

        foreach (var topic in "Orders orders orders ORDERS eu.de eu.fr asia.JP us.ny jobs".Split(' '))
            await flood.Topic<int>(topic).PublishAsync(1);
        await flood.Topic<int>("US.>").SubscribeAsync(_ => Task.CompletedTask);
        await flood.Topic<int>("Jobs").ConsumeAsync("workers", _ => Task.CompletedTask);

        await _log.ExpectAsync("'Jobs' differ");
        Assert.Equal(
            [
                "The topics 'Orders' and 'orders'", "The topics 'EU.*' and 'eu.de'", "The topics 'US.>' and 'us.ny'",
                "The topics 'jobs' and 'Jobs'",
            ],
            WarningsBefore(" differ only in case"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Handler_classes_that_are_only_services_get_one_warning_each()
    {
        using var host = await StartAsync(services => services
            .AddScoped<IFloodHandler<int>, Forgotten>().AddScoped<Forgotten>().AddKeyedSingleton("key", new Keyed())
            .AddScoped<IFloodHandler<int>, Subscribed>().AddFloodSubscriber<Subscribed, int>("orders"));

        Assert.Equal(
            ["The handler Forgotten of Int32", "The handler Keyed of Int32"], WarningsBefore(" is registered only"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Handler_class_that_is_subscribed_through_its_interface_gets_no_warning()
    {
        using var host = await StartAsync(services => services
            .AddScoped<IFloodHandler<int>, Subscribed>().AddFloodSubscriber<IFloodHandler<int>, int>("orders"));

        Assert.Empty(WarningsBefore(" is registered only"));
        await host.StopAsync();
    }

    private IEnumerable<string> WarningsBefore(string text) =>
        _log.Warnings.Select(line => line.Split(text)).Where(parts => parts.Length > 1).Select(parts => parts[0]);

    private async Task<IHost> StartAsync(Action<IServiceCollection> register)
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(
            ("MessageId", "sequence"), ("Store:Path", _folder.PathOf("flood.db"))));
        register(builder.Services);
        return await builder.BuildAndStartAsync();
    }

    internal abstract class Handler : IFloodHandler<int>
    {
        public Task HandleAsync(MessageContext<int> context) => Task.CompletedTask;
    }

    internal sealed class Subscribed : Handler;

    internal sealed class Forgotten : Handler;

    internal sealed class Keyed : Handler;
}
