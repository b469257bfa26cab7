using System.Text;

namespace FloodActors.Storage;

/// <summary>
/// The stored form of a dead letter's reason. A line with the innermost exception's message, and the whole exception,
/// follow the reason in the same text. The store and the replicated records thus need no further field.
/// </summary>
internal static class DeadLetterReason
{
    /// <summary>The most characters that are kept of an exception's type, message and stack trace.</summary>
    public const int MaxExceptionLength = 2_000;

    /// <summary>An exception's message is cut to this length, to leave room for the stack trace.</summary>
    private const int MaxMessageLength = 300;

    public const string Separator = "\n\u001e";

    /// <summary>This many characters after a reason include the separator and the line of the inner error.</summary>
    public const int InnerErrorRoom = MaxMessageLength + 32;

    private const string InnerErrorPrefix = "Innermost error: ";

    /// <summary>Returns the stored form of a reason and of the exception that caused it, if there is one.</summary>
    public static string Encode(string reason, Exception? error)
    {
        var text = error?.ToString();
        if (error?.Message is { Length: > MaxMessageLength } message)
            text = text!.Replace(message, $"{message[..MaxMessageLength]}...", StringComparison.Ordinal);
        return Join(reason, FindInnerError(reason, error), text is null ? null : Cut(text, MaxExceptionLength));
    }

    public static string Join(string reason, string? innerError, string? exception) =>
        (exception ?? innerError) is null ? reason
            : reason + Separator + (innerError is null ? "" : $"{InnerErrorPrefix}{innerError}\n") + exception;

    public static (string Reason, string? Exception) Split(string stored)
    {
        var (reason, exception, _) = Parse(stored);
        return (reason, exception);
    }

    public static string? InnerErrorOf(string stored) => Parse(stored).InnerError;

    public static string WithoutException(string stored)
    {
        var (reason, _, innerError) = Parse(stored);
        return Join(reason, innerError, exception: null);
    }

    /// <summary>Returns the text of a failure for an operator: its reason, and its innermost exception's.</summary>
    public static string Describe(string reason, Exception? error) => Describe(reason, FindInnerError(reason, error));

    /// <summary>Like <see cref="Describe(string, Exception?)"/>, but keeps the inner error's line breaks.</summary>
    public static string DescribeInLines(string reason, Exception? error) =>
        Describe(reason, FindInnerMessage(reason, error));

    /// <inheritdoc cref="Describe(string, Exception?)"/>
    public static string Describe(Exception error) => Describe(error.Message ?? "", error);

    /// <inheritdoc cref="Describe(string, Exception?)"/>
    public static string Describe(string reason, string? innerError) =>
        innerError is null ? reason : $"{reason} ---> {innerError}";

    /// <summary>
    /// Returns the innermost exception; null if the error has no inner one. In an <see cref="AggregateException"/>, the
    /// search follows only the first inner exception.
    /// </summary>
    public static Exception? InnermostOf(Exception? error)
    {
        var innermost = error?.InnerException;
        while (innermost?.InnerException is { } inner) innermost = inner;
        return innermost;
    }

    private static string? FindInnerError(string reason, Exception? error) =>
        FindInnerMessage(reason, error)?.ReplaceLineEndings(" ");

    /// <summary>
    /// Returns the innermost exception's message. Returns null if the error has no inner exception, or if
    /// <paramref name="reason"/> already contains that message.
    /// </summary>
    private static string? FindInnerMessage(string reason, Exception? error)
    {
        if (InnermostOf(error) is not { } innermost) return null;
        // An exception can override its message with null.
        var message = Cut(innermost.Message ?? "", MaxMessageLength);
        return reason.Contains(message.TrimEnd('.'), StringComparison.Ordinal) ? null : message;
    }

    private static (string Reason, string? Exception, string? InnerError) Parse(string stored)
    {
        if (stored.Split(Separator, 2) is not [var reason, var details]) return (stored, null, null);
        return details.StartsWith(InnerErrorPrefix, StringComparison.Ordinal)
            && details[InnerErrorPrefix.Length..].Split('\n', 2) is [var innerError, var exception]
                ? (reason, exception.Length == 0 ? null : exception, innerError) : (reason, details, null);
    }

    /// <summary>The round trip replaces unpaired surrogates, which a node refuses to append.</summary>
    private static string Cut(string text, int maxLength) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, maxLength)]));
}
