namespace FloodActors.Store.Tests;

/// <summary>Asserts that messages are equal in every field.</summary>
internal static class MessageEqualityAssert
{
    public static void Messages(IEnumerable<FloodMessage> expected, IEnumerable<FloodMessage> actual)
    {
        var (all, found) = (expected.ToList(), actual.ToList());
        Assert.Equal(all.Count, found.Count);
        foreach (var (one, other) in all.Zip(found)) Message(one, other);
    }

    public static void Message(FloodMessage expected, FloodMessage actual)
    {
        // Format the messages as text only if they differ, because formatting takes longer than the store operations
        // under test.
        if (!Facts(expected).Equals(Facts(actual)) || !expected.Body.Span.SequenceEqual(actual.Body.Span)
            || !expected.Header.AsSpan().SequenceEqual(actual.Header))
            Assert.Equal(Text(expected), Text(actual));
    }

    public static string Text(FloodMessage message) =>
        $"({message.Position}, {message.Id}, {message.Kind}, {Text(message.Author)}, {message.ReceivedTicks}, "
        + $"{message.From}, {message.Hops}, {message.Header is null}) "
        + $"{(message.Header is { } header ? Convert.ToHexString(header) : "-")} "
        + Convert.ToHexString(message.Body.Span);

    /// <summary>
    /// Formats a message's publisher. The field labels appear in the committed text dumps of the sample databases, and
    /// must not change when members are renamed.
    /// </summary>
    private static string Text(Origin origin) =>
        $"Origin {{ Incarnation = {origin.Incarnation}, Name = {origin.Name}, Stream = {origin.Stream}, "
        + $"Weight = {origin.AccountedSize}, WireSize = {origin.WireSize} }}";

    private static (long, MessageId, PayloadKind, Origin, long, string?, int, bool) Facts(FloodMessage message) => (
        message.Position, message.Id, message.Kind, message.Author, message.ReceivedTicks, message.From, message.Hops,
        message.Header is null);
}
