using Akka.Event;

namespace FloodActors.Topics;

/// <summary>Logs each kind of <see cref="TypeWarning"/> once for one handler. Thread-safe.</summary>
internal sealed class TypeWarningLog
{
    /// <summary>A pattern can match topics without end, so only the guesses in this many topics are logged.</summary>
    private const int MaxTopics = 256;

    private const string ReadAgain =
        "and read the messages again under a new group name, or a new durable name with StartPosition.Oldest";

    private readonly HashSet<string?> _guessedTopics = [];
    private MessageTypeName? _firstType;
    private bool _hasWarnedOfBaseType;
    private bool _hasWarnedOfAmbiguity;
    private bool _hasWarnedOfSecondType;

    /// <summary>Returns true, to only one caller, if a decision must be passed to <see cref="Write"/>.</summary>
    public bool TryClaim(in TypeDecision decision) => decision.Warning switch
    {
        TypeWarning.BaseTypePassedOver => TryClaim(ref _hasWarnedOfBaseType),
        TypeWarning.AmbiguousMembers => TryClaim(ref _hasWarnedOfAmbiguity),
        TypeWarning.Unrouted =>
            !_hasWarnedOfSecondType && IsSecondType(decision.Recorded!) && TryClaim(ref _hasWarnedOfSecondType),
        _ => false,
    };

    /// <summary>Returns true, to only one caller for each topic, if <see cref="WriteGuess"/> is due.</summary>
    public bool TryClaimGuess(string? topic)
    {
        lock (_guessedTopics) return _guessedTopics.Count < MaxTopics && _guessedTopics.Add(topic);
    }

    public void Write(ILoggingAdapter log, in TypeDecision decision, FloodMessage message, string handler, Type type)
    {
        var name = TypeFamily.SimpleNameOf(type);
        if (decision.Warning == TypeWarning.BaseTypePassedOver)
            log.Warning(
                "The handler {Handler} reads {Type}, so it passes over the messages of the base type '{BaseType}' in "
                    + "the topic '{Topic}'. To read those too, subscribe with the base type, which also receives its "
                    + "derived types. Further occurrences are not logged",
                handler, name, decision.TypeName, message.Topic);
        else if (decision.Warning == TypeWarning.AmbiguousMembers)
            log.Warning(
                "The handler {Handler} gets message {MessageId} of the topic '{Topic}' as {Type}, but the message "
                    + "records no type and fits several listed types. Publish with a listed type and a current "
                    + "release. To skip old messages, set ConsumerOptions.StartFrom, or subscribe with "
                    + "StartPosition.Live. Further occurrences are not logged",
                handler, message.Id, message.Topic, name);
        else
            log.Warning(
                "The handler {Handler} reads every message as {Type}, and has received the different types "
                    + "'{FirstType}' and '{SecondType}', the second in the topic '{Topic}'. Unless that is intended, "
                    + "give its class a base type with {Attributes}. Further occurrences are not logged",
                handler, name, NameOf(_firstType!), NameOf(decision.Recorded!), message.Topic,
                AttributesFor(name, _firstType!, decision.Recorded!));
    }

    /// <summary>Logs a decision that <see cref="TypeDecision.MayLoseMessage"/>.</summary>
    /// <param name="log">The log.</param>
    /// <param name="decision">The decision.</param>
    /// <param name="topic">The message's topic.</param>
    /// <param name="handler">Names the reader.</param>
    /// <param name="readers">The families of the types for which the message may be meant.</param>
    public static void WriteGuess(
        ILoggingAdapter log, in TypeDecision decision, string? topic, string handler, params TypeFamily[] readers)
    {
        var type = string.Join(" or ", readers.Select(reader => TypeFamily.SimpleNameOf(reader.Type)));
        if (decision.Warning == TypeWarning.UntypedPassedOver)
            log.Warning(
                "The handler {Handler} passes over a message of the topic '{Topic}' on a guess: the message records "
                    + "no type, and its members fit {OtherType} but not {Type}. If an earlier version of the handler's "
                    + "type wrote it, give the added members default values, restore the removed ones, " + ReadAgain
                    + ". Further occurrences are not logged",
                handler, topic, readers[0].FindListed(decision.TypeName!)?.Type.Name ?? decision.TypeName, type);
        else
            log.Warning(
                "The handler {Handler} passes over a message of the topic '{Topic}' on a guess: the type "
                    + "'{OtherType}' is unknown, but has exactly the members of {Type}. If they are the same event, "
                    + "give the handler's type that discriminator, " + ReadAgain + ". Otherwise list a type with that "
                    + "discriminator on {BaseType}. Further occurrences are not logged",
                handler, topic, Sanitize(decision.Recorded?.Name ?? decision.TypeName!), type, readers[0].BaseName);
    }

    private static bool TryClaim(ref bool isClaimed) => !isClaimed && !Interlocked.Exchange(ref isClaimed, true);

    private static string Sanitize(string name) => UntrustedTextSanitizer.Sanitize(name, maxLength: 128);

    private static string NameOf(MessageTypeName type) => Sanitize(type.Name);

    /// <summary>Names a discriminator only if one of the received types has the name of the reader's class.</summary>
    private static string AttributesFor(string reader, params MessageTypeName[] received)
    {
        var own = received.FirstOrDefault(
            one => one.ClassName == reader || one.Name.Equals(reader, StringComparison.OrdinalIgnoreCase));
        return $"[JsonDerivedType(typeof({reader}), \"{(own is null ? "<the type to read>" : NameOf(own))}\")] and "
            + "[JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]";
    }

    /// <summary>Compares a type with the first one only, so that the check needs no table.</summary>
    private bool IsSecondType(MessageTypeName type)
    {
        var first = _firstType ?? Interlocked.CompareExchange(ref _firstType, type, null) ?? type;
        // A full header abbreviates the name.
        return !ReferenceEquals(first, type) && !first.Name.Equals(type.Name, StringComparison.OrdinalIgnoreCase)
            && MessageTypeName.Abbreviate(first.Name) != MessageTypeName.Abbreviate(type.Name);
    }
}
