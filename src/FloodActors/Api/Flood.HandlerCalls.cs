using System.Diagnostics;
using Akka.Actor;
using FloodActors.Diagnostics;
using FloodActors.Storage;

namespace FloodActors;

/// <content>The one method through which subscriptions, consumer groups and singleton tasks call handlers.</content>
public sealed partial class Flood
{
    /// <inheritdoc cref="IsolationSetup.Clock"/>
    internal TimeProvider? TestClock =>
        (Actor as ActorRefWithCell)?.Underlying.System.Settings.Setup.Get<IsolationSetup>().Value?.Clock;

    /// <summary>The time that due times are compared with.</summary>
    internal DateTimeOffset ScheduleTime => (TestClock ?? TimeProvider.System).GetUtcNow().ToUniversalTime();

    internal long ScheduleTicks => ScheduleTime.UtcTicks;

    /// <summary>
    /// Calls a handler inside its span. The caller sees only the handler's outcome, never an exception from one of the
    /// application's activity listeners.
    /// </summary>
    /// <param name="message">The message; null for a singleton task.</param>
    /// <param name="attempt">The number of the attempt.</param>
    /// <param name="groupTags">
    /// The span attributes of a group member. Null for a subscription, which traces only within a publisher's trace.
    /// </param>
    /// <param name="handler">Calls the application's handler.</param>
    /// <param name="state">The argument of <paramref name="handler"/>, which saves a closure.</param>
    internal Task CallHandlerAsync<TState>(
        FloodMessage? message, int attempt, KeyValuePair<string, object?>[]? groupTags, Func<TState, Task> handler,
        TState state)
    {
        var isTraced = FloodDiagnostics.IsTraced
            && (groupTags is not null || (message!.Trace is not null && !ReservedTopics.Has(message.Header)));
        return isTraced ? CallInSpanAsync(message, attempt, groupTags ?? [], handler, state) : handler(state);
    }

    /// <inheritdoc cref="NodeDiagnostics.OnListenerFailed"/>
    internal void OnListenerFailed(Exception e) => _shared.Diagnostics?.OnListenerFailed(e);

    private async Task CallInSpanAsync<TState>(
        FloodMessage? message, int attempt, KeyValuePair<string, object?>[] tags, Func<TState, Task> handler,
        TState state)
    {
        var span = StartSpan(
            static call => MessagingSpans.StartProcess(call.message, call.attempt, call.tags),
            (message, attempt, tags));
        try
        {
            await handler(state).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not RetryAfterException { CountsAsAttempt: false })
        {
            span?.SetStatus(ActivityStatusCode.Error, DeadLetterReason.Describe(e))
                .SetTag("error.type", e.GetType().FullName);
            throw;
        }
        finally
        {
            EndSpan(span);
        }
    }
}
