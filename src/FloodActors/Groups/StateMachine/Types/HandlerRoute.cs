using FloodActors.Topics;

namespace FloodActors.Groups;

/// <summary>
/// Says which of a member's handlers gets a message, if any, given the message's type. The member's
/// <see cref="IGroupDriver"/> chooses the route once for each message. Messages of the same type share one
/// <see cref="HandlerRoute"/> instance, to save memory.
/// </summary>
/// <param name="Decision">The decision of the chosen handler.</param>
/// <param name="Handler">The index of that handler in the member; null if no handler can be chosen.</param>
internal sealed record HandlerRoute(TypeDecision Decision, int? Handler = 0)
{
    /// <summary>Delivers a message without a type to a handler without a family.</summary>
    public static HandlerRoute Plain { get; } = new(Decision: default);

    /// <summary>Whether the message has a type that the member's handlers pass over.</summary>
    public bool IsSibling => Decision.PassesOver;

    /// <summary>The name of the message's type if it is a sibling or unknown; otherwise null.</summary>
    public string? UnhandledType => Decision.Outcome == TypeOutcome.Deliver ? null : Decision.TypeName;
}
