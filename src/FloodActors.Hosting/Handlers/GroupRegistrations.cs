using FloodActors.Groups;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>What one call of <c>AddFloodConsumer</c> contributes to its group's member.</summary>
/// <param name="Type">The type that the handler receives.</param>
/// <param name="MemberOptions">The options on which the handlers of one group must agree.</param>
/// <param name="CreateHandler">Creates the adapter that decodes the type and calls the handler class.</param>
internal sealed record ConsumerRegistration(
    Type Type, (string Name, object? Value)[] MemberOptions,
    Func<IServiceProvider, Flood, TopicGroupHandler> CreateHandler);

/// <summary>Combines the handler classes that are registered for one group into one member.</summary>
internal static class GroupRegistrations
{
    /// <summary>
    /// True if another handler of the same group is registered after this one. A group's handlers share one member,
    /// which starts with the last of them, so that each starts after the hosted services that were registered before
    /// it.
    /// </summary>
    public static bool IsStartedLater(IServiceProvider services, HandlerRegistration registration) =>
        registration.Consumer is not null
        && Of(services, registration.FloodName, registration.Topic, registration.DurableName)[^1] != registration;

    /// <exception cref="InvalidOperationException">The handlers' types cannot be told apart.</exception>
    public static GroupHandler CreateHandler(
        IServiceProvider services, Flood node, FloodName flood, string topic, string group)
    {
        var handlers = Of(services, flood, topic, group).ConvertAll(one => one.Consumer!.CreateHandler(services, node));
        return handlers is [var only] ? only : new TypeDispatchingHandler(handlers, topic, group);
    }

    /// <summary>Checks that a handler can share a member with the first handler of its group.</summary>
    /// <exception cref="InvalidOperationException">An option differs, or the types cannot be told apart.</exception>
    public static void Check(IServiceProvider services, HandlerRegistration registration, Flood node)
    {
        var (handler, topic, flood, group, _) = registration;
        if (registration.Consumer is not { } consumer || Of(services, flood, topic, group) is not [var first, _, ..])
            return;
        foreach (var ((name, expected), (_, actual)) in first.Consumer!.MemberOptions.Zip(consumer.MemberOptions))
        {
            if (Equals(expected, actual)) continue;
            throw new InvalidOperationException(
                $"The handlers of the group '{group}' of the topic '{topic}' form one member, but {name} is "
                + $"'{expected ?? "null"}' for {first.Handler.Name} (type {first.Consumer.Type.Name}), and "
                + $"'{actual ?? "null"}' for {handler.Name} (type {consumer.Type.Name}). Give them the same {name}, "
                + "or separate groups. Only OrderingKey may differ.");
        }
        if (registration == first) _ = CreateHandler(services, node, flood, topic, group!);
    }

    private static List<HandlerRegistration> Of(
        IServiceProvider services, FloodName flood, string topic, string? group) =>
    [
        .. services.GetServices<HandlerRegistration>().Where(one =>
            one.Consumer is not null && (one.FloodName, one.Topic, one.DurableName) == (flood, topic, group)),
    ];
}
