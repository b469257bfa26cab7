using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>Observes when an actor starts to process one message, and whether it throws.</summary>
/// <remarks>
/// The message is sent between two <see cref="Identify"/> messages, which Akka answers in mailbox order. The first
/// reply shows that processing is about to start. An exception that the actor's supervisor logs between the two replies
/// was caused by the message.
/// <para>
/// A router answers both probes before a routee handles the message. A routee that has thrown still holds its current
/// message while the failure is logged, which identifies the message. Any other exception of the actor or of its
/// children is only reported as suspected.
/// </para>
/// <para>
/// Work that is deferred, such as a stashed message or a <c>Persist</c> callback, also runs after both probes. It keeps
/// the message's sender, which identifies the message.
/// </para>
/// </remarks>
/// <param name="actor">The actor.</param>
/// <param name="request">The message.</param>
/// <param name="onSuspectedError">Receives an exception that the message may have caused, or null.</param>
internal sealed class ActorMessageProcessingObserver(
    IActorRef actor, object request, Action<Exception>? onSuspectedError) : IDisposable
{
    /// <summary>The active observers of each actor system, oldest first. Each list is also its own lock.</summary>
    private static readonly ConditionalWeakTable<ActorSystem, LinkedList<ActorMessageProcessingObserver>> Active = [];

    private static readonly Identify Before = new("before");
    private static readonly Identify After = new("after");

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LinkedListNode<ActorMessageProcessingObserver>? _node;
    private volatile IInternalActorRef? _replyTo;
    private CancellationTokenRegistration _cancellation;
    private volatile bool _isProcessing; // between the replies to the two probes

    /// <summary>Completes when the message has reached the front of the mailbox.</summary>
    public Task Started => _started.Task;

    /// <summary>Completes with the exception if the actor throws while it processes the message.</summary>
    public Task<Exception> Failed => _failed.Task;

    /// <summary>Sends the message and returns the reply, which has no timeout.</summary>
    public Task<object> AskAsync(CancellationToken cancellation)
    {
        if (actor is not ActorRefWithCell { Underlying.System: var system })
        {
            // A reference without a mailbox handles the message at once.
            _started.SetResult();
            return actor.Ask<object>(request, Timeout.InfiniteTimeSpan, cancellation);
        }
        var observers = Active.GetValue(system, ListenForFailures);
        lock (observers) _node = observers.AddLast(this);
        // This is Akka's Ask, but with a sender name by which ShardDropDetector recognizes the call.
        var provider = ((ExtendedActorSystem)system).Provider;
        var reply = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        var path = ShardDropDetector.CreateSenderPath(provider, actor.Path, request);
        _replyTo = new FutureActorRef<object>(reply, path, provider);
        provider.RegisterTempActor(_replyTo, path);
        _cancellation = cancellation.Register(() => reply.TrySetCanceled(cancellation));
        var probe = new InlineActorRef(actor, OnIdentity);
        actor.Tell(Before, probe);
        actor.Tell(request, _replyTo);
        actor.Tell(After, probe);
        return reply.Task;
    }

    public void Dispose()
    {
        _cancellation.Unregister();
        _replyTo?.Provider.UnregisterTempActor(_replyTo.Path);
        if (_node?.List is { } observers)
            lock (observers) observers.Remove(_node);
    }

    private static LinkedList<ActorMessageProcessingObserver> ListenForFailures(ActorSystem system)
    {
        var observers = new LinkedList<ActorMessageProcessingObserver>();
        var provider = ((ExtendedActorSystem)system).Provider;
        var listener = new InlineActorRef(provider.Guardian, message =>
        {
            if (message is not LogEvent line || !typeof(SupervisorStrategy).IsAssignableFrom(line.LogClass)
                || !ActorPath.TryParse(line.LogSource, out var path)) return;
            var error = line.Cause ?? new InvalidOperationException($"{line.Message}");
            lock (observers) OnFailure(observers, path, provider.ResolveActorRef(path) as ActorRefWithCell, error);
        });
        system.EventStream.Subscribe(listener, typeof(Error));
        // Subscribe to warnings too, because a supervisor logs a warning instead of an error when it resumes a failed
        // child.
        system.EventStream.Subscribe(listener, typeof(Warning));
        return observers;
    }

    /// <summary>Passes a logged failure to the observers whose messages may be the cause.</summary>
    private static void OnFailure(
        LinkedList<ActorMessageProcessingObserver> observers, ActorPath path, ActorRefWithCell? failed, Exception error)
    {
        if (observers.FirstOrDefault(observer => observer.IsAwaiting(failed)) is { } cause)
        {
            cause._failed.TrySetResult(error);
            return;
        }
        if (observers.Count == 0 || observers.Any(observer => observer.TryFail(path, error))) return;
        // A pool escalates the failure of a routee by default, so the log names the router.
        foreach (var routee in failed?.Children.Prepend(failed) ?? [])
            if (routee is ActorRefWithCell { Underlying: ActorCell { CurrentMessage: { } current } })
                foreach (var observer in observers) observer.FailIfUnanswered(routee, current, error);
        foreach (var observer in observers)
            if (observer.TrySuspect(path, error)) break;
    }

    private void OnIdentity(object reply)
    {
        _isProcessing = reply is ActorIdentity identity && Equals(identity.MessageId, Before.MessageId);
        if (_isProcessing) _started.TrySetResult();
    }

    /// <summary>True if a worker, which is the actor or a child to which it forwards, is at this request.</summary>
    private bool IsAwaiting(IActorRef? worker) =>
        worker is ActorRefWithCell { Underlying: ActorCell { CurrentMessage: not null, Sender: { } sender } cell }
        && sender.Equals(_replyTo) && (worker.Equals(actor) || SubscriberMailbox.ForwardsToChildren(cell.Parent));

    private bool TryFail(ActorPath failed, Exception error) =>
        _isProcessing && actor.Path == failed && _failed.TrySetResult(error);

    /// <summary>
    /// Fails the message if it is the routee's current one. The routee may merely be busy with it while another routee
    /// has thrown, so the failure is reported only after the routee has had its turn to reply.
    /// </summary>
    private void FailIfUnanswered(IActorRef routee, object current, Exception error)
    {
        if (current == request || IsAwaiting(routee))
            routee.Tell(After, new InlineActorRef(routee, _ => _failed.TrySetResult(error)));
    }

    private bool TrySuspect(ActorPath failed, Exception error)
    {
        if (onSuspectedError is not { } report || (actor.Path != failed && actor.Path != failed.Parent)) return false;
        onSuspectedError = null;
        report(error);
        return true;
    }
}
