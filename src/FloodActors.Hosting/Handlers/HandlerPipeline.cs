using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>
/// Calls the application's handler classes, each time in a new service scope. A message passes through the
/// <see cref="IFloodHandlerFilter"/> services in the order of their registration, then through the handler's
/// <see cref="IHandlerInbox"/> if it has one, and then reaches the handler. An inbox lets the handler record its work
/// in the application's database, so that the work is not repeated.
/// </summary>
internal static class HandlerPipeline
{
    public static Func<MessageContext<T>, Task> Create<THandler, T>(
        IServiceProvider provider, string flood, string? group, string? durableName)
        where THandler : IFloodHandler<T>
    {
        var inbox = durableName is null ? null
            : provider.GetServices<IHandlerInbox>().SingleOrDefault(one => one.Covers(flood, durableName));
        return context => HandleInScopeAsync<THandler, T>(provider, context, group, inbox, durableName);
    }

    public static async Task RunInScopeAsync<TTask>(IServiceProvider provider, SingletonContext context)
        where TTask : IFloodSingleton
    {
        var scope = provider.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
            await scope.ServiceProvider.GetRequiredService<TTask>().RunAsync(context).ConfigureAwait(false);
    }

    public static void NotifyInScope(IServiceProvider provider, Type handler, FloodEvent loss)
    {
        var scope = provider.CreateAsyncScope();
        try
        {
            ((IFloodLossHandler)scope.ServiceProvider.GetRequiredService(handler)).OnMessagesLost(loss);
        }
        finally
        {
            // Loss notices are synchronous, but Dispose would throw for a service that has only DisposeAsync.
            scope.DisposeAsync().AsTask().GetAwaiter().GetResult();
        }
    }

    private static async Task HandleInScopeAsync<THandler, T>(
        IServiceProvider provider, MessageContext<T> context, string? group, IHandlerInbox? inbox, string? durableName)
        where THandler : IFloodHandler<T>
    {
        var scope = provider.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            var handle = () => scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(context);
            var call = inbox is null ? handle : () =>
                inbox.HandleAsync(scope.ServiceProvider, durableName!, context.Message, handle, context.Cancellation);
            MessageContext<T>? described = null;
            foreach (var filter in scope.ServiceProvider.GetServices<IFloodHandlerFilter>().Reverse())
            {
                described ??= context with { Group = group, HandlerType = typeof(THandler) };
                var inner = call;
                call = () => filter.InvokeAsync(described, inner);
            }
            await call().ConfigureAwait(false);
        }
    }
}
