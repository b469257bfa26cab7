namespace DocumentedPath.Clients;

/// <summary>One process's client of a messaging system, written as that system's README teaches.</summary>
internal interface IOrderClient
{
    /// <summary>Registers the client's services before the application is built.</summary>
    void Configure(WebApplicationBuilder builder)
    {
    }

    Task StartPublisherAsync(IServiceProvider services);

    /// <summary>Subscribes a handler, which is called for one order at a time.</summary>
    Task StartSubscriberAsync(IServiceProvider services, Action<Order> handler);

    /// <summary>Completes when the process has all its connections.</summary>
    Task WhenConnectedAsync(IServiceProvider services) => Task.CompletedTask;

    ValueTask PublishAsync(Order order);
}
