using Akka.Actor;

namespace FloodActors;

/// <summary>
/// Detects an actor that was told to stop but has not terminated yet. Akka stops actors asynchronously, so a
/// replacement actor may ask for a durable subscription or a group membership that the old actor still holds.
/// </summary>
internal static class ActorStopDetector
{
    /// <summary>An actor that neither replies nor terminates within this time counts as running.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Returns true after the actor has terminated, or false if it still processes messages.</summary>
    public static async Task<bool> IsStoppingAsync(IActorRef actor)
    {
        using var wait = new CancellationTokenSource(MaxWait);
        try
        {
            // ActorSystem.Stop stops a top-level actor through its guardian, so let the guardian process that first.
            if (actor is IInternalActorRef { Path.Depth: 2, Parent: var guardian })
                await IdentifyAsync(guardian).ConfigureAwait(false);
            // Probe the actor with Identify. Akka handles a pending stop request first, so only an actor that is not
            // stopping replies with its own reference.
            var terminated = actor.WatchAsync(wait.Token);
            var identity = IdentifyAsync(actor);
            if (await Task.WhenAny(terminated, identity).ConfigureAwait(false) == identity
                && (await identity.ConfigureAwait(false)).Subject is not null) return false;
            return await terminated.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        finally
        {
            await wait.CancelAsync().ConfigureAwait(false);
        }

        Task<ActorIdentity> IdentifyAsync(IActorRef target) =>
            target.Ask<ActorIdentity>(new Identify(null), Timeout.InfiniteTimeSpan, wait.Token);
    }
}
