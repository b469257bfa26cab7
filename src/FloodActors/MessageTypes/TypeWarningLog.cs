using Akka.Event;

namespace FloodActors.Topics;

/// <summary>Logs each kind of <see cref="TypeWarning"/> once for one handler. Thread-safe.</summary>
internal sealed class TypeWarningLog
{
    private bool _hasWarnedOfBaseType;
    private bool _hasWarnedOfAmbiguity;

    /// <summary>True if <see cref="Write"/> would log a decision.</summary>
    public bool IsDue(in TypeDecision decision) => decision.Warning switch
    {
        TypeWarning.BaseTypePassedOver => !_hasWarnedOfBaseType,
        TypeWarning.AmbiguousMembers => !_hasWarnedOfAmbiguity,
        _ => false,
    };

    public void Write(ILoggingAdapter log, in TypeDecision decision, FloodMessage message, string handler, Type type)
    {
        var name = TypeFamily.SimpleNameOf(type);
        if (decision.Warning == TypeWarning.BaseTypePassedOver && !Interlocked.Exchange(ref _hasWarnedOfBaseType, true))
            log.Warning(
                "The handler {Handler} reads {Type}, so it passes over the messages of the base type '{BaseType}' in "
                    + "the topic '{Topic}'. To read those too, subscribe with the base type, which also receives its "
                    + "derived types. Further occurrences are not logged",
                handler, name, decision.TypeName, message.Topic);
        if (decision.Warning == TypeWarning.AmbiguousMembers && !Interlocked.Exchange(ref _hasWarnedOfAmbiguity, true))
            log.Warning(
                "The handler {Handler} gets message {MessageId} of the topic '{Topic}' as {Type}, but the message "
                    + "records no type and fits several listed types. Publish with a listed type and a current "
                    + "release. To skip old messages, set ConsumerOptions.StartFrom, or subscribe with "
                    + "StartPosition.Live. Further occurrences are not logged",
                handler, message.Id, message.Topic, name);
    }
}
