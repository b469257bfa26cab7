namespace FloodActors.Topics;

/// <summary>Selects the messages of a subscriber's type, in a topic that carries several types.</summary>
internal interface IMessageTypeFilter
{
    /// <summary>The subscriber's type.</summary>
    Type Type { get; }

    /// <summary>The family of <see cref="Type"/>, or null.</summary>
    TypeFamily? Family { get; }

    /// <summary>
    /// The subscriber's type, followed by the types that discriminators tell apart from it. Empty unless the type is a
    /// JSON object with named members.
    /// </summary>
    IReadOnlyList<Type> RelatedTypes { get; }

    /// <inheritdoc cref="TypeRouter.Decide"/>
    TypeDecision Decide(FloodMessage message);
}
