using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Akka.Actor;

namespace FloodActors.Subscriptions;

/// <summary>Adapts an actor to a message handler by treating the actor's reply as the acknowledgement.</summary>
internal static class AckingActorAdapter
{
    /// <summary>The actors that have not replied since a timeout, and may never read their mailbox again.</summary>
    private static readonly ConditionalWeakTable<IActorRef, object?> Unresponsive = [];

    /// <summary>
    /// Sends a message to an actor and awaits the reply. Throws if the actor throws, replies with a failure or does not
    /// reply in time.
    /// <para>
    /// The timeout normally starts when the actor takes the message from its mailbox. For an actor that has not replied
    /// since an earlier timeout, it starts immediately.
    /// </para>
    /// </summary>
    /// <param name="actor">The actor.</param>
    /// <param name="message">Creates the message, given a token that fires if the call ends without a reply.</param>
    /// <param name="timeout">The time limit for the reply.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <param name="onSuspectedError">See <see cref="ActorMessageProcessingObserver"/>.</param>
    public static async Task AskAsync(
        IActorRef actor, Func<CancellationToken, object> message, TimeSpan timeout, CancellationToken cancellation,
        Action<Exception>? onSuspectedError = null)
    {
        var stopping = HandlerCall.Current?.Stopping; // null in a consumer group
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // Hyperion copies the token of a forwarded message, so that token must not refer to this call's callbacks.
        using var detached = new CancellationTokenSource();
        using var probe = new ActorMessageProcessingObserver(actor, message(detached.Token), onSuspectedError);
        if (stopping is not null) AppendCallerClassifier.Begin(actor);
        var reply = probe.AskAsync(wait.Token);
        try
        {
            // Start the timeout only when the actor begins to process the message. Start it early if the subscription
            // is stopping, so that a long mailbox cannot delay the stop indefinitely.
            if (stopping is not null && !Unresponsive.TryGetValue(actor, out _))
                await Task.WhenAny(reply, probe.Started, stopping).ConfigureAwait(false);
            await ((Task)Task.WhenAny(reply, probe.Failed).WaitAsync(timeout, CancellationToken.None))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (reply.IsCompleted)
            {
                if (!reply.IsCanceled) Unresponsive.Remove(actor);
                if (await reply.ConfigureAwait(false) is not Status.Failure failure) return;
                throw failure.Cause ?? new InvalidOperationException($"{actor.Path} answered with Status.Failure.");
            }
            if (probe.Failed.IsCompleted) ExceptionDispatchInfo.Throw(await probe.Failed.ConfigureAwait(false));
            Unresponsive.TryAdd(actor, null);
            throw new TimeoutException(
                $"{actor.Path} did not answer within {timeout}. An actor must reply to each message. Raise "
                + "HandlerTimeout if it needs longer.");
        }
        finally
        {
            if (stopping is not null) AppendCallerClassifier.End(actor);
            if (!reply.IsCompleted) await wait.CancelAsync().ConfigureAwait(false);
            if (wait.IsCancellationRequested) await detached.CancelAsync().ConfigureAwait(false);
        }
    }
}
