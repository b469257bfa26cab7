namespace FloodActors.Topics;

/// <summary>What a reader does with a message, given the message's type.</summary>
internal enum TypeOutcome
{
    Deliver,

    /// <summary>The message is meant for the readers of another type.</summary>
    PassOver,

    /// <summary>The reader cannot tell whether the message is meant for it.</summary>
    Undecodable,
}

/// <summary>A reason to warn of a decision that the application may not expect.</summary>
internal enum TypeWarning
{
    None,

    /// <summary>The reader passes over a message of its own base type.</summary>
    BaseTypePassedOver,

    /// <summary>The reader gets a message without a type that fits another listed type too.</summary>
    AmbiguousMembers,
}

/// <summary>The result of <see cref="TypeRouter.Decide"/>. The default delivers a message as it is.</summary>
/// <param name="Outcome">What the reader does.</param>
/// <param name="TypeName">The name of the message's type; null if the message is delivered without one.</param>
internal readonly record struct TypeDecision(TypeOutcome Outcome, string? TypeName)
{
    public bool PassesOver => Outcome == TypeOutcome.PassOver;

    /// <summary>The type of the value to create; null for the reader's own type.</summary>
    public Type? ValueType { get; init; }

    /// <summary>How well a message without a type fits the reader's type; null for other messages.</summary>
    public JsonFit? Fit { get; init; }

    public TypeWarning Warning { get; init; }

    /// <summary>The type in the message's header, or null.</summary>
    public MessageTypeName? Recorded { get; init; }
}
