namespace FloodActors.Topics;

/// <summary>What a reader does with a message, given the message's type.</summary>
internal enum TypeOutcome : byte
{
    Deliver,

    /// <summary>The message is meant for the readers of another type.</summary>
    PassOver,

    /// <summary>The reader cannot tell whether the message is meant for it.</summary>
    Undecodable,
}

/// <summary>A reason to warn of a decision that the application may not expect.</summary>
internal enum TypeWarning : byte
{
    None,

    /// <summary>The reader passes over a message of its own base type.</summary>
    BaseTypePassedOver,

    /// <summary>The reader gets a message without a type that fits another listed type too.</summary>
    AmbiguousMembers,

    /// <summary>The reader passes over a message without a type, because its members fit another type.</summary>
    UntypedPassedOver,

    /// <summary>The reader passes over an unknown type whose members fit the reader's type exactly.</summary>
    UnknownTypePassedOver,

    /// <summary>A class without a family gets a recorded type. The warning is due at the second type.</summary>
    Unrouted,
}

/// <summary>The result of <see cref="TypeRouter.Decide"/>. The default delivers a message as it is.</summary>
/// <param name="Outcome">What the reader does.</param>
/// <param name="TypeName">The name of the message's type; null if the message is delivered without one.</param>
internal readonly record struct TypeDecision(TypeOutcome Outcome, string? TypeName)
{
    public bool PassesOver => Outcome == TypeOutcome.PassOver;

    /// <summary>False if the reader knows the message's type, or has no family and so reads every message.</summary>
    public bool IsGuess { get; init; }

    /// <summary>True for a guess that passes over a message that may be meant for the reader.</summary>
    public bool MayLoseMessage => Warning is TypeWarning.UntypedPassedOver or TypeWarning.UnknownTypePassedOver;

    /// <summary>The type of the value to create; null for the reader's own type.</summary>
    public Type? ValueType { get; init; }

    /// <summary>How well a message fits the reader's type, if it has no type or is refused on a guess.</summary>
    public JsonFit? Fit { get; init; }

    public TypeWarning Warning { get; init; }

    /// <summary>The type in the message's header, or null.</summary>
    public MessageTypeName? Recorded { get; init; }
}
