namespace DocumentedPath.Clients;

/// <summary>A client whose system also has requests and replies.</summary>
internal interface IQueryClient
{
    Task StartResponderAsync(IServiceProvider services, Func<Order, Task<Order>> responder);

    /// <summary>Returns a function that asks the only responder, and throws unless it gets an answer.</summary>
    Task<Func<Order, Task>> FindResponderAsync(IServiceProvider services);
}
