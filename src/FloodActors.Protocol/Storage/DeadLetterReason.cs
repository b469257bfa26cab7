using System.Text;

namespace FloodActors.Storage;

/// <summary>
/// The stored form of a dead letter's reason. The exception follows the reason in the same text, so the store and the
/// replicated records need no further field, and earlier releases show both.
/// </summary>
internal static class DeadLetterReason
{
    /// <summary>The most characters that are kept of an exception's type, message and stack trace.</summary>
    public const int MaxExceptionLength = 2_000;

    /// <summary>The exception's message is cut to this length, to leave room for the stack trace.</summary>
    private const int MaxMessageLength = 300;

    public const string Separator = "\n\u001e";

    /// <summary>Returns the stored form of a reason and of the exception that caused it, if there is one.</summary>
    public static string Encode(string reason, Exception? error)
    {
        var text = error?.ToString();
        if (error?.Message is { Length: > MaxMessageLength } message)
            text = text!.Replace(message, $"{message[..MaxMessageLength]}...", StringComparison.Ordinal);
        // The round trip replaces unpaired surrogates, which a node refuses to append.
        return Join(reason, text is null ? null
            : Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, MaxExceptionLength)])));
    }

    public static string Join(string reason, string? exception) =>
        exception is null ? reason : reason + Separator + exception;

    public static (string Reason, string? Exception) Split(string stored) =>
        stored.Split(Separator, 2) is [var reason, var exception] ? (reason, exception) : (stored, null);
}
