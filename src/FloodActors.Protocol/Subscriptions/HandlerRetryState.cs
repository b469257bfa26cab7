using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Decides which message a durable subscriber's handler is called with next, and when. The caller follows
/// <see cref="Next"/> and <see cref="WaitMs"/>, and reports each result.
/// </summary>
/// <remarks><para>Failures cause exponential backoff from 100 ms to 30 s, until a call succeeds. A message that uses up
/// its attempts is dead-lettered as a suspected poison message. It is retried as soon as another message succeeds; if
/// it fails then, it stays in the dead-letter queue.</para>
/// <para>A poison message therefore delays the others for a few seconds. If every call fails, for example because a
/// database is down, calls become rare, and the suspected messages are handled after recovery. If no other message
/// arrives, <see cref="DeadLetterQueues"/> redelivers them periodically.</para></remarks>
/// <param name="attempts">
/// The attempts before dead-lettering. With null, a message is retried forever and blocks the others.
/// </param>
/// <param name="backoffMs">
/// The delay after a number of consecutive failures; null for the default exponential backoff.
/// </param>
/// <param name="retriesDeadLetters">If false, a message that has used up its attempts is poison at once.</param>
internal sealed class HandlerRetryState(
    int? attempts, Func<int, long>? backoffMs = null, bool retriesDeadLetters = true)
{
    internal const long InitialBackoffMs = 100;
    internal const long MaxBackoffMs = 30_000;

    // The messages that have used up their attempts since the handler last succeeded (suspected poison messages),
    // oldest first.
    private readonly List<(DeadLetterKey Name, FloodMessage Message, int Attempts)> _suspected = [];
    private bool _isDeadLettered; // Next is in the dead-letter queue
    private int _recordedAttempts; // the part of Attempts that the dead letter of Next already counts
    private int _backoffs; // backoff delays since the last success

    /// <summary>
    /// The message to pass to the handler next, or null when no call remains for the currently delivered item.
    /// </summary>
    public FloodMessage? Next { get; private set; }

    /// <summary>
    /// True if the newly delivered message has been handled, and an earlier suspected poison message is now being
    /// retried.
    /// </summary>
    public bool IsRetryingSuspect { get; private set; }

    /// <summary>True if <see cref="Next"/> is in the dead-letter queue.</summary>
    public bool IsRedelivery => _isDeadLettered;

    /// <summary>The number of failed handler calls for the current message.</summary>
    public int Attempts { get; private set; }

    /// <summary>The delay before the next handler call, in milliseconds.</summary>
    public long WaitMs { get; private set; }

    /// <summary>The backoff delay, in milliseconds, that applies if the next handler call fails.</summary>
    public long NextWaitMs =>
        backoffMs?.Invoke(_backoffs + 1) ?? Math.Min(InitialBackoffMs << Math.Min(_backoffs, 20), MaxBackoffMs);

    /// <summary>Replaces the constructor's arguments. Earlier attempts count towards the new limit.</summary>
    public void SetPolicy(int? newAttempts, Func<int, long>? newBackoffMs, bool newRetriesDeadLetters) =>
        (attempts, backoffMs, retriesDeadLetters) = (newAttempts, newBackoffMs, newRetriesDeadLetters);

    /// <summary>
    /// Starts handling a newly delivered message, which becomes the message for the next handler call.
    /// </summary>
    public void Begin(in SubscriberDeliveryItem notice, SubscriberBatchDemand batch)
    {
        (_isDeadLettered, IsRetryingSuspect) = (notice.WasDeadLettered, false);
        var (message, failures) = (notice.Message!, 0);
        if (_suspected.Count > 0 && (_isDeadLettered || message.HasKey))
        {
            // The delivered message may be a redelivery of a suspected poison message, or a newer value for the same
            // key. Either one replaces the suspected message.
            var name = DeadLetterKey.Of(message);
            var earlier = _suspected.Find(one => one.Name == name);
            if (earlier.Message?.Id == message.Id) failures = earlier.Attempts;
            _isDeadLettered |= _suspected.RemoveAll(one => one.Name == name) > 0;
        }
        SetNext(batch, message, failures);
    }

    /// <summary>Restores the state of a message that was waiting for a retry when its subscription ended.</summary>
    /// <param name="failures">The number of failed attempts.</param>
    /// <param name="remainingMs">The rest of the delay.</param>
    public void ResumeAfterFailure(int failures, long remainingMs) =>
        (Attempts, _backoffs, WaitMs) = (Math.Max(Attempts, failures), failures, remainingMs);

    /// <summary>
    /// Restores the attempt count of a message that was being handled when the process ended. Returns true if the
    /// message is dead-lettered as a result. A single crash is never enough, because the process may have been killed
    /// for another reason.
    /// </summary>
    /// <param name="batch">The batch.</param>
    /// <param name="started">The number of attempts that had started.</param>
    /// <param name="onStored">Called when the dead letter has been stored.</param>
    public bool ResumeAfterCrash(SubscriberBatchDemand batch, int started, Action onStored)
    {
        Attempts = Math.Max(Attempts, started);
        if (attempts is not { } limit || Attempts < Math.Max(limit, 2)) return false;
        // Mark the message as Failed, not Doubted (suspected). Suspected messages are retried automatically, which
        // could crash the process again.
        var reason = $"The process ended during attempt {Attempts}, so the message may crash its handler.";
        batch.DeadLetterUpdates.Enqueue(UpdateOf(DeadLetterCause.Failed, reason) with { OnStored = onStored });
        SetNext(batch, null, attempts: 0);
        return true;
    }

    /// <summary>
    /// Records that the handler succeeded, and selects the next suspected poison message to retry, if any.
    /// </summary>
    public void Succeeded(SubscriberBatchDemand batch)
    {
        if (_isDeadLettered)
            batch.DeadLetterUpdates.Enqueue(new DeadLetterUpdate(Next!, DeadLetterCause.None, "", Attempts));
        // Advance the offset now: retrying the suspected messages takes time, and the node may stop meanwhile.
        else if (Next!.Position >= 0) batch.Handled = Next.Position + 1;
        (WaitMs, _backoffs) = (0, 0);
        _isDeadLettered = IsRetryingSuspect = _suspected.Count > 0;
        var (_, message, attempts) = IsRetryingSuspect ? _suspected[0] : default;
        if (IsRetryingSuspect) _suspected.RemoveAt(0);
        SetNext(batch, message, attempts);
    }

    /// <summary>Records that the handler failed. Returns true if the message is dead-lettered as a result.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="reason">The error text.</param>
    /// <param name="hasWaited">True if the backoff delay has already elapsed.</param>
    /// <param name="retryAfterMs">The delay that the handler requested instead of the backoff, or null.</param>
    /// <param name="error">The exception, which a dead letter keeps.</param>
    public bool Failed(
        SubscriberBatchDemand batch, string reason, bool hasWaited = false, long? retryAfterMs = null,
        Exception? error = null)
    {
        Attempts++;
        WaitMs = 0;
        // The handler has just succeeded with another message, so the failing message is poison. Dead-letter it without
        // a backoff delay.
        if (IsRetryingSuspect && Attempts > attempts)
            return MoveToDeadLetters(batch, DeadLetterCause.Failed, reason, error);
        // Skip the backoff, so that new messages do not wait behind a possibly long list of retries.
        if (IsRetryingSuspect || (_isDeadLettered && attempts is not null)) return GiveUp(batch, reason, error);
        WaitMs = hasWaited ? 0 : retryAfterMs ?? NextWaitMs;
        _backoffs++;
        batch.LastError = FailureText.Of(reason, error);
        return Attempts >= attempts && GiveUp(batch, reason, error);
    }

    /// <summary>Delays the current message at the handler's request, without spending an attempt.</summary>
    public void Postponed(SubscriberBatchDemand batch, FailureText reason, long delayMs) =>
        (WaitMs, batch.LastError) = (Math.Max(delayMs, 1), reason);

    /// <summary>Dead-letters a message that cannot be deserialized, without calling the handler.</summary>
    public void CannotRead(SubscriberBatchDemand batch, string reason) =>
        MoveToDeadLetters(batch, DeadLetterCause.Unreadable, reason);

    /// <summary>Dead-letters the message without further attempts, at the handler's request.</summary>
    public void FailedPermanently(SubscriberBatchDemand batch, string reason, Exception? error = null)
    {
        Attempts++;
        WaitMs = 0;
        MoveToDeadLetters(batch, DeadLetterCause.Failed, reason, error);
    }

    /// <summary>
    /// Handles a message that the subscription's filter excludes. A tombstone or a message of a sibling type still
    /// removes its own dead letter, or its key's failed value, from the dead-letter queue.
    /// </summary>
    public void Skip(in SubscriberDeliveryItem notice, SubscriberBatchDemand batch, bool isSibling = false)
    {
        if (notice.Message is not { } message || !(isSibling || message.IsRemoval)) return;
        var name = DeadLetterKey.Of(message);
        if (_suspected.RemoveAll(one => one.Name == name) > 0 || notice.WasDeadLettered)
            batch.DeadLetterUpdates.Enqueue(new DeadLetterUpdate(message, DeadLetterCause.None, "", 0));
    }

    private bool GiveUp(SubscriberBatchDemand batch, string reason, Exception? error)
    {
        if (!retriesDeadLetters) return MoveToDeadLetters(batch, DeadLetterCause.Failed, reason, error);
        _suspected.Add((DeadLetterKey.Of(Next!), Next!, Attempts));
        return MoveToDeadLetters(batch, DeadLetterCause.Doubted, reason, error);
    }

    private bool MoveToDeadLetters(
        SubscriberBatchDemand batch, DeadLetterCause cause, string reason, Exception? error = null)
    {
        batch.DeadLetterUpdates.Enqueue(UpdateOf(cause, DeadLetterReason.Encode(reason, error)));
        SetNext(batch, null, attempts: 0);
        return true;
    }

    private DeadLetterUpdate UpdateOf(DeadLetterCause cause, string reason) =>
        new(Next!, cause, reason, Attempts) { NewAttempts = Attempts - _recordedAttempts };

    private void SetNext(SubscriberBatchDemand batch, FloodMessage? message, int attempts)
    {
        (Next, Attempts, _recordedAttempts) = (message, attempts, attempts);
        (batch.Current, batch.LastError) = (message, null);
    }
}
