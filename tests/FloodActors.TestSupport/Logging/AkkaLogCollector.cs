using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Tests;

/// <summary>
/// Collects Akka's log events from actor systems, or as the <see cref="ILoggingAdapter"/> of one component. Each of its
/// sequences also shows the events that arrive later.
/// </summary>
public sealed class AkkaLogCollector() : LoggingAdapterBase(SemanticLogMessageFormatter.Instance)
{
    private IActorRef? _actor;

    public ConcurrentQueue<LogEvent> Events { get; } = [];

    public IEnumerable<string> Messages => Events.Select(entry => $"{entry.Message}");

    /// <summary>The events as Akka prints them, with their level, source and exception.</summary>
    public IEnumerable<string> Lines => Events.Select(entry => entry.ToString());

    public override bool IsDebugEnabled => false;

    public override bool IsInfoEnabled => false;

    public override bool IsWarningEnabled => true;

    public override bool IsErrorEnabled => true;

    /// <inheritdoc cref="Subscribe"/>
    public static AkkaLogCollector Of(ActorSystem system, params Type[] levels) =>
        new AkkaLogCollector().Subscribe(system, levels);

    /// <summary>Collects a system's events of the given types, such as <see cref="Warning"/>, from now on.</summary>
    public AkkaLogCollector Subscribe(ActorSystem system, params Type[] levels)
    {
        _actor = system.ActorOf(Props.Create(() => new CollectingActor(Events)));
        foreach (var level in levels) system.EventStream.Subscribe(_actor, level);
        return this;
    }

    /// <summary>Completes when everything that the last subscribed system has logged so far is collected.</summary>
    public Task FlushAsync() => _actor.Ask<ActorIdentity>(new Identify(null));

    protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) =>
        Events.Enqueue(logLevel == LogLevel.ErrorLevel
            ? new Error(cause, "", GetType(), message) : new Warning(cause, "", GetType(), message));

    private sealed class CollectingActor(ConcurrentQueue<LogEvent> events) : UntypedActor
    {
        protected override void OnReceive(object message) => events.Enqueue((LogEvent)message);
    }
}
