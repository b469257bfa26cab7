using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which subscribers of a new node are warned about the history that its store copies.</summary>
[Trait("Tier", "Integration")]
public sealed class HistoryWarningTests : InFolder
{
    private const int Messages = 2000;

    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LogCollector _log = new();

    private IReadOnlyList<string> Warnings => _log.With("working through history");

    [Fact]
    public async Task Each_form_of_handler_with_the_default_start_is_warned_and_no_other()
    {
        using var old = await StartAsync("old");
        var source = old.Services.GetRequiredService<Flood>().Topic<int>("orders");
        for (var i = 0; i < Messages; i++) await source.PublishAsync(i);
        await source.PublishAsync(Messages, new PublishOptions { Durability = DurabilityLevel.OnDisk });
        using var pod = await StartAsync(
            "pod", services => services.AddFloodSubscriber<SlowHandler, int>("orders"),
            new FloodCallbacks { OnMessageAsync = _ => _gate.Task });
        var flood = pod.Services.GetRequiredService<Flood>();
        var orders = flood.Topic<int>("orders");
        SubscriptionOptions[] exempt =
        [
            new() { Start = StartPosition.Oldest }, new() { Start = StartPosition.Live },
            new() { DurableName = "audit" }, new() { RunsUntilNodeLeaves = true },
        ];
        foreach (var options in exempt) await orders.SubscribeAsync(_ => _gate.Task, options);
        await flood.SubscribeAsync<int>("*", HandleAnyTopic);
        var system = pod.Services.GetRequiredService<ActorSystem>();
        await orders.SubscribeAsync(system.ActorOf(Props.Create(() => new SlowActor(_gate.Task)), "slow"));
        await using var loop = orders.MessagesAsync().GetAsyncEnumerator();
        var first = loop.MoveNextAsync();

        await flood.ConnectAsync(TestHostHelpers.AddressOf(old));
        await first;

        string[] names = [nameof(SlowHandler), nameof(HandleAnyTopic), nameof(FloodCallbacks), "/user/slow", "foreach"];
        await Eventually.Holds(() => Warnings.Count >= names.Length, "the handlers are warned");
        _gate.SetResult();
        await Task.WhenAll(pod.StopAsync(), old.StopAsync());
        Assert.Equal(names.Length, Warnings.Count);
        Assert.All(names, name => Assert.Single(Warnings, line => line.Contains(name, StringComparison.Ordinal)));
    }

    private Task HandleAnyTopic(MessageContext<int> context) => _gate.Task;

    private async Task<IHost> StartAsync(
        string name, Action<IServiceCollection>? register = null, FloodCallbacks? callbacks = null)
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddSingleton(_gate);
        builder.Services.AddFloodNode(
            TestHostHelpers.Configuration(("Store:Path", Path.Combine(Folder, name))),
            flood => flood.Callbacks = callbacks);
        register?.Invoke(builder.Services);
        return await builder.BuildAndStartAsync();
    }

    private sealed class SlowHandler(TaskCompletionSource gate) : IFloodHandler<int>
    {
        public Task HandleAsync(MessageContext<int> context) => gate.Task;
    }

    private sealed class SlowActor : ReceiveActor
    {
        public SlowActor(Task gate) => ReceiveAnyAsync(_ => gate);
    }
}
