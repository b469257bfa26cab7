using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Topics;

namespace FloodActors.Groups;

/// <summary>Adapts the application's message handler or singleton task for <see cref="GroupRunner"/>.</summary>
internal abstract class GroupHandler : IDisposable
{
    /// <summary>Peers choose the type names, so only this many routes are shared.</summary>
    private const int MaxSharedRoutes = 1024;

    private readonly ConcurrentDictionary<(TypeDecision, int?), HandlerRoute> _routes = [];
    private int _routeCount;

    /// <summary>
    /// Whether the caller is running inside the handler. Actor handlers override this, because an AsyncLocal
    /// does not flow into an actor.
    /// </summary>
    public virtual bool IsCurrent => false;

    /// <summary>The actor that handles the messages; null if the handler is a function.</summary>
    public virtual IActorRef? Actor => null;

    /// <summary>The application's classes that do the work, as far as they are known.</summary>
    public virtual IEnumerable<Type> Classes => [];

    /// <summary>The group skips messages that were published before this time.</summary>
    public virtual DateTimeOffset StartFrom => default;

    /// <inheritdoc cref="IGroupDriver.TypeName"/>
    public virtual string? TypeName => null;

    /// <inheritdoc cref="IGroupDriver.Types"/>
    public virtual TypeSet Types => TypeSet.Empty;

    /// <inheritdoc cref="Presence.GroupMembershipDto.JobSchedule"/>
    public virtual string? JobSchedule => null;

    /// <summary>
    /// Lets a subclass adjust the delivery policy that was built from the member's options. A recurring job's handler,
    /// for example, adds its limit on dead letters. The default returns the policy unchanged.
    /// </summary>
    public virtual DeliveryPolicy Extend(DeliveryPolicy policy) => policy;

    /// <summary>Called once, before the first message.</summary>
    public virtual void OnStarting(string group, ILoggingAdapter log)
    {
    }

    /// <summary>Decides whether the member receives a message, and warns of an unexpected decision.</summary>
    public virtual HandlerRoute RouteOf(FloodMessage message) => HandlerRoute.Plain;

    /// <inheritdoc cref="IGroupDriver.WarnOfGuess"/>
    public virtual void WarnOfGuess(HandlerRoute route, string topic)
    {
    }

    /// <inheritdoc cref="IGroupDriver.KeyHashOf"/>
    public virtual ulong? KeyHashOf(FloodMessage message, HandlerRoute route) => null;

    /// <exception cref="UnreadableMessageException">The message cannot be decoded.</exception>
    public abstract Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation);

    /// <summary>
    /// Called under the member's lock, before the member records a cancelled job's message as finished.
    /// </summary>
    /// <param name="id">The message's id.</param>
    /// <param name="message">The message; null if it is not in memory.</param>
    public virtual void OnJobCancelled(MessageId id, FloodMessage? message)
    {
    }

    /// <inheritdoc cref="IGroupDriver.OnJobFailed"/>
    public virtual void OnJobFailed(MessageId id, FloodMessage? message, string reason)
    {
    }

    public virtual void Dispose()
    {
    }

    /// <summary>Returns a shared route, because a member can hold a million messages.</summary>
    protected HandlerRoute SharedRoute(in TypeDecision decision, int? handler)
    {
        if (handler == 0 && decision == default) return HandlerRoute.Plain;
        if (_routes.TryGetValue((decision, handler), out var route)) return route;
        route = new HandlerRoute(decision, handler);
        if (_routeCount < MaxSharedRoutes && _routes.TryAdd((decision, handler), route))
            Interlocked.Increment(ref _routeCount);
        return route;
    }
}

/// <summary>Calls the function of a singleton task, which runs on one node at a time and has no message.</summary>
internal sealed class SingletonHandler(Func<SingletonContext, Task> run, Type? source) : GroupHandler
{
    public override IEnumerable<Type> Classes => source is null ? [] : [source];

    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        run(new SingletonContext(call.FencingToken, cancellation));
}
