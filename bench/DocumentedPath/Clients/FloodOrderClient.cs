using FloodActors;
using FloodActors.Hosting;

namespace DocumentedPath.Clients;

/// <summary>A FloodActors node. The first publisher is the seed, from which the nodes form a mesh.</summary>
internal sealed class FloodOrderClient(string address, bool isSeed) : IOrderClient, IQueryClient
{
    private FloodTopic<Order> _orders = null!;

    public void Configure(WebApplicationBuilder builder)
    {
        builder.Configuration["Flood:Port"] = isSeed ? address.Split(':')[1] : "0";
        builder.Configuration["Flood:Seeds"] = address;
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
    }

    public Task StartPublisherAsync(IServiceProvider services)
    {
        _orders = services.GetRequiredService<Flood>().Topic<Order>("orders");
        return Task.CompletedTask;
    }

    public Task StartSubscriberAsync(IServiceProvider services, Action<Order> handler) =>
        services.GetRequiredService<Flood>().Topic<Order>("orders").SubscribeAsync(context =>
        {
            handler(context.Value);
            return Task.CompletedTask;
        });

    public Task WhenConnectedAsync(IServiceProvider services) =>
        services.GetRequiredService<Flood>().WhenConnectedAsync(Deployment.SubscriberCount);

    public ValueTask PublishAsync(Order order) => new(_orders.PublishAsync(order));

    public Task StartResponderAsync(IServiceProvider services, Func<Order, Task<Order>> responder) =>
        services.GetRequiredService<Flood>().AnswerAsync("echo", responder);

    public async Task<Func<Order, Task>> FindResponderAsync(IServiceProvider services)
    {
        var (flood, timeout) = (services.GetRequiredService<Flood>(), TimeSpan.FromSeconds(10));
        var node = (await flood.AskAllAsync<Order, Order>("echo", new Order(), timeout)).Answers.Keys.Single();
        return order => flood.AskAsync<Order, Order>(node, "echo", order, timeout);
    }
}
