using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Follows each procedure of docs/guides/change-an-event.md. A nested class holds one version of the event types, and a
/// rolling update starts a new instance before it stops the old one.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class EventChangeGuideTests : InFolder, IAsyncLifetime
{
    private readonly ConcurrentQueue<(string? Group, IOrder Value)> _handled = [];
    private readonly List<IHost> _running = [];
    private readonly int _publisherPort = FreePort.Next();
    private IHost _publisher = null!;

    public interface IOrder
    {
        int Id { get; }
    }

    [Fact]
    public async Task Type_and_its_handler_are_added_in_one_rolling_update()
    {
        var old = await StartAsync(Handler<First.Placed>());
        await StartAsync(Handler<Added.Placed>("mail"));
        await PublishAsync(new First.Placed(1));
        await ExpectAsync("billing", [1]);

        var updated = await StartAsync(Handler<Added.Placed>(), Handler<Added.Shipped>());
        for (var id = 2; id <= 20; id++) await PublishAsync(new Added.Shipped(id), updated);
        await ExpectAsync("billing", Enumerable.Range(1, 20));
        await StopAsync(old);
        await PublishAsync(new Added.Placed(21), updated);

        await ExpectAsync("billing", Enumerable.Range(1, 21));
        await ExpectAsync("mail", [1, 21]);
    }

    [Fact]
    public async Task Renamed_class_with_the_same_discriminator_is_read_by_both_versions()
    {
        await StartAsync(Handler<First.Placed>());
        await StartAsync(Handler<Renamed.Ordered>());
        await WhenMembersAsync(2);

        for (var id = 1; id <= 20; id++) await PublishAsync(new First.Placed(id));
        for (var id = 21; id <= 40; id++) await PublishAsync(new Renamed.Ordered(id));

        await ExpectAsync("billing", Enumerable.Range(1, 40));
    }

    [Fact]
    public async Task Discriminator_is_changed_by_keeping_the_old_one_on_a_subclass()
    {
        var old = await StartAsync(Handler<First.Placed>());
        await StartAsync(Handler<Subclassed.Ordered>());
        await WhenMembersAsync(2);
        for (var id = 1; id <= 20; id++) await PublishAsync(new Subclassed.Placed(id));
        await ExpectAsync("billing", Enumerable.Range(1, 20));
        await StopAsync(old);

        await PublishAsync(new First.Placed(21));
        await PublishAsync(new Subclassed.Ordered(22));

        await ExpectAsync("billing", Enumerable.Range(1, 22));
    }

    [Fact]
    public async Task Added_member_is_ignored_by_old_readers_and_has_its_default_in_old_messages()
    {
        await StartAsync(Handler<First.Placed>());
        await StartAsync(Handler<Widened.Placed>("mail"));

        await PublishAsync(new First.Placed(1));
        await PublishAsync(new Widened.Placed(2, "USD"));

        await ExpectAsync("billing", [1, 2]);
        await ExpectAsync("mail", [1, 2]);
        Assert.Contains(("mail", new Widened.Placed(1, "EUR")), _handled);
        Assert.Contains(("mail", new Widened.Placed(2, "USD")), _handled);
    }

    [Fact]
    public async Task Retired_type_causes_dead_letters_only_if_it_is_unlisted_while_its_messages_are_stored()
    {
        var old = await StartAsync(Handler<Added.Placed>(), Handler<Added.Shipped>());
        await PublishAsync(new Added.Shipped(1));
        await ExpectAsync("billing", [1]);

        await StartAsync(Handler<Added.Placed>(), Handler<Added.Placed>("listed"));
        await StopAsync(old);
        await StartAsync(Handler<First.Placed>("unlisted"));
        await PublishAsync(new Added.Placed(2));

        await ExpectAsync("billing", [1, 2]);
        await ExpectAsync("listed", [2]);
        await ExpectAsync("unlisted", [2], deadLetters: 1);
    }

    [Fact]
    public async Task Added_handler_gets_old_events_only_in_a_new_group_without_StartFrom()
    {
        var old = await StartAsync(Handler<Added.Placed>());
        await PublishAsync(new Added.Shipped(1));
        await PublishAsync(new Added.Placed(2));
        await ExpectAsync("billing", [2]);

        var updated = await StartAsync(
            Handler<Added.Placed>(), Handler<Added.Shipped>(), Handler<Added.Shipped>("all"),
            Handler<Added.Shipped>("recent", DateTimeOffset.UtcNow));
        await StopAsync(old);
        await PublishAsync(new Added.Shipped(3), updated);

        await ExpectAsync("billing", [2, 3]);
        await ExpectAsync("all", [1, 3]);
        await ExpectAsync("recent", [3]);
    }

    [Fact]
    public async Task Renamed_group_repeats_only_the_events_that_were_published_or_due_since_StartFrom()
    {
        var old = await StartAsync(Handler<First.Placed>());
        await PublishAsync(new First.Placed(1));
        await ExpectAsync("billing", [1]);
        var startFrom = DateTimeOffset.UtcNow.AddSeconds(1);
        await _publisher.Services.GetRequiredService<IFloodPublisher>()
            .ScheduleAsync("orders", new First.Placed(2), startFrom.AddSeconds(1));
        await ExpectAsync("billing", [1, 2]);

        await StartAsync(Handler<First.Placed>("invoicing", startFrom));
        await StopAsync(old);
        await WhenMembersAsync(0);
        Assert.True(await FloodOf(_publisher).DeleteGroupAsync("orders", "billing"));
        await PublishAsync(new First.Placed(3));

        await ExpectAsync("invoicing", [2, 3]);
    }

    public async Task InitializeAsync() => _publisher = await StartAsync();

    public async Task DisposeAsync()
    {
        while (_running.Count > 0) await StopAsync(_running[^1]);
    }

    private static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    private static Action<IServiceCollection> Handler<T>(string group = "billing", DateTimeOffset startFrom = default)
        where T : IOrder =>
        services => services.AddFloodConsumer<EmptyHandler<T>, T>(
            "orders", group, new() { OrderingKey = order => $"{order.Id}", StartFrom = startFrom, MaxAttempts = 1 });

    /// <summary>Starts an instance with an empty store, and waits until it is ready.</summary>
    private async Task<IHost> StartAsync(params Action<IServiceCollection>[] handlers)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(
        [
            $"Flood:Store:Path={Folder}/{Guid.NewGuid()}.db", "Flood:PeerTimeout=2m",
            _running.Count == 0 ? $"Flood:Port={_publisherPort}" : $"Flood:Peers=127.0.0.1:{_publisherPort}",
        ]);
        builder.Services.AddSingleton<IFloodHandlerFilter>(new Recorder(_handled))
            .AddFloodNode(builder.Configuration.GetSection("Flood"));
        foreach (var register in handlers) register(builder.Services);
        var host = builder.Build();
        _running.Add(host);
        await host.StartAsync();
        await FloodOf(host).WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        return host;
    }

    private async Task StopAsync(IHost host)
    {
        _running.Remove(host);
        await host.StopAsync();
        host.Dispose();
    }

    private Task<MessageId> PublishAsync<T>(T value, IHost? from = null) =>
        (from ?? _publisher).Services.GetRequiredService<IFloodPublisher>().PublishAsync("orders", value);

    private async Task<GroupStatus?> StatusAsync(string name) =>
        (await FloodOf(_publisher).GetGroupsAsync()).SingleOrDefault(group => group.Name == name);

    private Task WhenMembersAsync(int count) => Eventually.HoldsAsync(
        async () => await StatusAsync("billing") is { } status && status.Members.Count == count
            && status.Members.All(member => member.Partitions > 0),
        $"the group has {count} members");

    private async Task ExpectAsync(string group, IEnumerable<int> ids, int deadLetters = 0)
    {
        int[] expected = [.. ids];
        await Eventually.HoldsAsync(
            async () => Handled().Length >= expected.Length
                && await StatusAsync(group) is { Lag: 0 } status && status.DeadLetters == deadLetters,
            $"'{group}' has handled {expected.Length} events, and has {deadLetters} dead letters");
        Assert.Equal(expected, Handled());

        int[] Handled() => [.. _handled.Where(call => call.Group == group).Select(call => call.Value.Id).Order()];
    }

    private sealed class EmptyHandler<T> : IFloodHandler<T>
    {
        public Task HandleAsync(MessageContext<T> context) => Task.CompletedTask;
    }

    /// <summary>Records the handler calls. It is a filter, because only a filter learns the group's name.</summary>
    private sealed class Recorder(ConcurrentQueue<(string? Group, IOrder Value)> handled) : IFloodHandlerFilter
    {
        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            handled.Enqueue((context.Group, (IOrder)context.Value!));
            return handler();
        }
    }

    public static class First
    {
        [JsonDerivedType(typeof(Placed), "placed")]
        public abstract record OrderEvent(int Id) : IOrder;

        public sealed record Placed(int Id) : OrderEvent(Id);
    }

    public static class Added
    {
        [JsonDerivedType(typeof(Placed), "placed"), JsonDerivedType(typeof(Shipped), "shipped")]
        public abstract record OrderEvent(int Id) : IOrder;

        public sealed record Placed(int Id) : OrderEvent(Id);

        public sealed record Shipped(int Id) : OrderEvent(Id);
    }

    public static class Renamed
    {
        [JsonDerivedType(typeof(Ordered), "placed")]
        public abstract record OrderEvent(int Id) : IOrder;

        public sealed record Ordered(int Id) : OrderEvent(Id);
    }

    public static class Subclassed
    {
        [JsonDerivedType(typeof(Ordered), "ordered"), JsonDerivedType(typeof(Placed), "placed")]
        public abstract record OrderEvent(int Id) : IOrder;

        public record Ordered(int Id) : OrderEvent(Id);

        public sealed record Placed(int Id) : Ordered(Id);
    }

    public static class Widened
    {
        [JsonDerivedType(typeof(Placed), "placed")]
        public abstract record OrderEvent(int Id) : IOrder;

        public sealed record Placed(int Id, string Currency = "EUR") : OrderEvent(Id);
    }
}
