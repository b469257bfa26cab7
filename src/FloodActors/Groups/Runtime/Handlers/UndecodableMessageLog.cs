using Akka.Event;

namespace FloodActors.Groups;

/// <summary>Warns once of an unknown type, and once of any other message that a handler cannot decode.</summary>
internal sealed class UndecodableMessageLog
{
    private bool _hasWarnedOfType;
    private bool _hasWarnedOfValue;

    public void Write(
        ILoggingAdapter log, string handler, string group, FloodMessage message, UnreadableMessageException error,
        bool hasUnknownType)
    {
        if (Interlocked.Exchange(ref hasUnknownType ? ref _hasWarnedOfType : ref _hasWarnedOfValue, true)) return;
        log.Warning(
            "The handler {Handler} in the group '{Group}' cannot decode a message of the topic '{Topic}': {Reason} "
                + "Such messages become dead letters when they have used up their attempts",
            handler, group, message.Topic, error.Message);
    }
}
