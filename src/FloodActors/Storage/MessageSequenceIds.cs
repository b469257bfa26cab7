namespace FloodActors.Storage;

/// <summary>Derives the ids under which consumer groups record their progress, in both id modes.</summary>
internal static class MessageSequenceIds
{
    /// <summary>
    /// Returns the message's origin and number, which equal its id with <c>message-id = sequence</c>. The number is 0
    /// if an earlier release has stored or relayed the message without it.
    /// </summary>
    public static MessageId SequenceId(this FloodMessage message) => message.Id.High == message.Author.Incarnation
        ? message.Id : new MessageId(message.Author.Incarnation, (ulong)message.Number);
}
