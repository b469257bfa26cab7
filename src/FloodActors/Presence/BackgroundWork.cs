using Akka.Actor;
using Akka.Event;

namespace FloodActors.Presence;

/// <summary>Runs work that no caller awaits, and logs its exceptions so that they are neither lost nor fatal.</summary>
internal static class BackgroundWork
{
    /// <summary>Starts the work on the calling thread.</summary>
    /// <param name="flood">The flood that the work belongs to.</param>
    /// <param name="description">Completes the sentence "Failed to ...".</param>
    /// <param name="work">The work.</param>
    public static void Start(Flood flood, string description, Func<Task> work) =>
        _ = RunAsync(flood, description, work);

    /// <summary>Runs the work. The returned task never faults.</summary>
    /// <inheritdoc cref="Start"/>
    public static async Task RunAsync(Flood flood, string description, Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (ObjectDisposedException) when (flood.Completion.IsCompleted)
        {
            // The flood has ended, so the work is no longer needed.
        }
        catch (Exception e)
        {
            LogOf(flood).Error(e, "Failed to {Work}", description);
        }
    }

    /// <summary>Runs a clean-up action when the flood has ended.</summary>
    public static void AfterEnd(Flood flood, Action cleanUp) => Start(flood, "clean up after the flood", async () =>
    {
        await flood.Completion.ConfigureAwait(false);
        cleanUp();
    });

    public static ExtendedActorSystem SystemOf(Flood flood) =>
        (ExtendedActorSystem)((ActorRefWithCell)flood.Actor).Underlying.System;

    public static ILoggingAdapter LogOf(Flood flood) => EscapingLogger.For(SystemOf(flood), typeof(Flood));
}
