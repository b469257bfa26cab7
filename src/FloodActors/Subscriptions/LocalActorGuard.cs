using System.Runtime.CompilerServices;
using Akka.Actor;

namespace FloodActors;

/// <summary>Validates arguments that must be actors of the caller's own actor system.</summary>
internal static class LocalActorGuard
{
    /// <summary>Throws an <see cref="ArgumentException"/> unless the actor is local.</summary>
    /// <param name="actor">The argument.</param>
    /// <param name="advice">What the caller should do instead; it ends the exception's message.</param>
    /// <param name="parameter">The name of the argument.</param>
    public static void ThrowIfRemote(
        IActorRef actor, string advice, [CallerArgumentExpression(nameof(actor))] string? parameter = null)
    {
        if (actor is not IInternalActorRef { IsLocal: true })
            throw new ArgumentException($"{actor} is not an actor of this system: {advice}.", parameter);
    }
}
