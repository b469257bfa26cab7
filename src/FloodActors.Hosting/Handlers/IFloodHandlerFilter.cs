namespace FloodActors.Hosting;

/// <summary>
/// Runs around every attempt of a handler class. The filter is resolved from the attempt's scope before the handler is
/// created, so it can prepare the handler's scoped services, for example by selecting a tenant from a header.
/// </summary>
/// <remarks>
/// If several filters are registered, the first one is outermost. If the handler has an inbox, which records handled
/// messages in the application's database to skip duplicates, the inbox runs inside all filters.
/// </remarks>
/// <example><code>builder.Services.AddScoped&lt;IFloodHandlerFilter, TenantFilter&gt;();</code></example>
public interface IFloodHandlerFilter
{
    /// <summary>Filters one attempt. An exception counts as a failed attempt.</summary>
    /// <param name="context">
    /// The message, with its <see cref="MessageContext{T}.Group"/> and <see cref="MessageContext{T}.HandlerType"/>.
    /// </param>
    /// <param name="handler">Creates and calls the handler. Without this call, the message counts as handled.</param>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler);
}
