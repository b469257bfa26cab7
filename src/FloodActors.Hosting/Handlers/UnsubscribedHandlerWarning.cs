using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>Warns of handler and filter classes that are registered as services, but are never called.</summary>
internal static partial class UnsubscribedHandlerWarning
{
    public static void Write(IServiceCollection services, IServiceProvider provider)
    {
        if (provider.GetService<ILoggerFactory>() is not { } loggers) return;
        var subscribed = provider.GetServices<HandlerRegistration>().Select(one => one.Handler).ToHashSet();
        // A handler may be subscribed under an interface, or be registered a second time under one.
        subscribed.UnionWith([.. services.Where(one => subscribed.Contains(one.ServiceType)).Select(ClassOf)]);
        foreach (var type in services.Select(ClassOf).Distinct())
        {
            if (ValueTypeOf(type) is not { IsGenericParameter: false } value || subscribed.Any(type.IsAssignableFrom))
                continue;
            var logger = loggers.CreateLogger(typeof(UnsubscribedHandlerWarning));
            LogUnsubscribed(logger, type.Name.Split('`')[0], value.Name);
        }
        WarnOfUnusedFilters(services, loggers, typeof(IFloodHandlerFilter));
        WarnOfUnusedFilters(services, loggers, typeof(IFloodPublishFilter));
    }

    private static void WarnOfUnusedFilters(IServiceCollection services, ILoggerFactory loggers, Type filter)
    {
        var used = services.Where(one => one.ServiceType == filter && !one.IsKeyedService).Select(ClassOf).ToHashSet();
        // A filter that is registered with a factory has an unknown class, so no class can be reported as unused.
        if (used.Contains(filter)) return;
        foreach (var type in services.Select(ClassOf).Distinct())
            if (type.IsAssignableTo(filter) && !type.IsGenericTypeDefinition && !used.Any(type.IsAssignableFrom))
                LogUnusedFilter(
                    loggers.CreateLogger(typeof(UnsubscribedHandlerWarning)), type.Name.Split('`')[0], filter.Name);
    }

    /// <summary>Returns the class of a service. For a factory, only the service type is known.</summary>
    private static Type ClassOf(ServiceDescriptor service) => (service.IsKeyedService
        ? service.KeyedImplementationType ?? service.KeyedImplementationInstance?.GetType()
        : service.ImplementationType ?? service.ImplementationInstance?.GetType()) ?? service.ServiceType;

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A trimmed interface only omits the warning.")]
    private static Type? ValueTypeOf(Type type) => type.GetInterfaces().Append(type)
        .FirstOrDefault(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IFloodHandler<>))
        ?.GetGenericArguments()[0];

    [LoggerMessage(
        LogLevel.Warning,
        "The handler {Handler} of {Type} is registered only with dependency injection, so it gets no messages unless "
            + "your own code calls it. Register it with AddFloodSubscriber or AddFloodConsumer")]
    private static partial void LogUnsubscribed(ILogger logger, string handler, string type);

    [LoggerMessage(
        LogLevel.Warning,
        "The filter {Filter} is not registered as {Interface}, so it never runs unless your own code calls it. "
            + "Register a handler filter with that service type, and a publish filter with AddFloodPublishFilter")]
    private static partial void LogUnusedFilter(ILogger logger, string filter, string @interface);
}
