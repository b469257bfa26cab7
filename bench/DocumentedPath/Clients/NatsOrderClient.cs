using NATS.Client.Core;
using NATS.Net;

namespace DocumentedPath.Clients;

/// <summary>A core NATS client. <see cref="NatsClient"/> encodes records as JSON.</summary>
internal sealed class NatsOrderClient(string address) : IOrderClient, IQueryClient
{
    private readonly NatsClient _client = new(address);

    public Task StartPublisherAsync(IServiceProvider services) => _client.ConnectAsync().AsTask();

    public async Task StartSubscriberAsync(IServiceProvider services, Action<Order> handler)
    {
        await _client.ConnectAsync();
        _ = Task.Run(async () =>
        {
            await foreach (var message in _client.SubscribeAsync<Order>("orders")) handler(message.Data!);
        });
    }

    public ValueTask PublishAsync(Order order) => _client.PublishAsync("orders", order);

    public async Task StartResponderAsync(IServiceProvider services, Func<Order, Task<Order>> responder)
    {
        var subscription = await _client.Connection.SubscribeCoreAsync<Order>("echo");
        _ = Task.Run(async () =>
        {
            await foreach (var request in subscription.Msgs.ReadAllAsync()) _ = ReplyAsync(request);
        });
        await _client.PingAsync();

        async Task ReplyAsync(NatsMsg<Order> request) => await request.ReplyAsync(await responder(request.Data!));
    }

    public Task<Func<Order, Task>> FindResponderAsync(IServiceProvider services) =>
        Task.FromResult<Func<Order, Task>>(async order => await _client.RequestAsync<Order, Order>("echo", order));
}
