using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using FloodActors.Sections;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>
/// Reports a transport that cannot start, for example because its port is in use, with one exception. Akka wraps the
/// cause in several others.
/// </summary>
internal static class StartupErrorUnwrapper
{
    /// <summary>Decorates the factory of the actor system, which any service may be the first to request.</summary>
    /// <param name="services">The services.</param>
    /// <param name="node">The section of <c>AddFloodNode</c>, whose keys the error names; null for HOCON's.</param>
    public static void Decorate(IServiceCollection services, NodeConfigurationReader? node)
    {
        var original = services.LastOrDefault(item => item.ServiceType == typeof(ActorSystem) && !item.IsKeyedService);
        if (original?.ImplementationFactory is not { } create) return;
        services[services.IndexOf(original)] = ServiceDescriptor.Singleton(provider =>
        {
            try
            {
                return (ActorSystem)create(provider);
            }
            catch (AggregateException e) when (MessageOf(e) is { } message)
            {
                // Keep the error code for callers that retry on another port. A copy adds no stack trace to the log.
                var cause = e.Flatten().InnerException?.GetBaseException() is SocketException socket
                    ? new SocketException((int)socket.SocketErrorCode) : null;
                throw new FloodConfigurationException(node?.WithOwnKeys(message) ?? message, cause);
            }
        });
    }

    private static string? MessageOf(Exception? e) => e switch
    {
        null => null,
        FloodConfigurationException => e.Message,
        RemoteTransportException when e.Message.Contains(NodeAddressSettings.Section, StringComparison.Ordinal) =>
            e.Message,
        _ => MessageOf(e.InnerException),
    };
}
