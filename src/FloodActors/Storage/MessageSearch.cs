using System.Text;
using System.Text.RegularExpressions;

namespace FloodActors;

/// <summary>Decides whether a message matches the text that an operator searches for. Case is ignored.</summary>
internal static partial class MessageSearch
{
    /// <summary>
    /// Returns true if the payload or the key contains the text, or if the text is the whole id or trace id. A search
    /// that selects dead letters to retry or discard must match nothing else: the messages of a queue share their
    /// topic, origin and headers, and a short number occurs in many ids by chance.
    /// </summary>
    public static bool MatchesContent(FloodMessage message, string find) =>
        IsIn(message.Key, find) || IsInPayload(message, find)
        || (find.Length == 32 && (IsIn(message.Id.ToString(), find) || IsIn(message.Trace?.TraceId.ToString(), find)));

    /// <summary>Like <see cref="MatchesContent"/>, but also searches the topic and the headers.</summary>
    public static bool MatchesExceptOrigin(FloodMessage message, string find) =>
        find.Length == 0 || IsIn(message.Topic, find) || MatchesContent(message, find)
        || message.Headers.Any(header => IsIn(header.Key, find) || IsIn(header.Value, find));

    /// <summary>Searches every part of a message, for a list that changes nothing.</summary>
    public static bool MatchesAnyPart(FloodMessage message, string find) =>
        IsIn(message.Origin, find) || MatchesExceptOrigin(message, find);

    private static bool IsIn(string? text, string find) =>
        text?.Contains(find, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>
    /// Searches JSON with its escapes resolved, so that "ü" finds <c>\u00FC</c> and "00" does not. Only a text with a
    /// backslash also matches the escapes themselves.
    /// </summary>
    private static bool IsInPayload(FloodMessage message, string find)
    {
        var text = Encoding.UTF8.GetString(message.Body.Span);
        if (message.Kind != PayloadKind.Json) return IsIn(text, find);
        return (find.Contains('\\', StringComparison.Ordinal) && IsIn(text, find))
            || IsIn(JsonEscapes().Replace(text, escapes => Regex.Unescape(escapes.Value)), find);
    }

    [GeneratedRegex("""(?:\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt]))+""")]
    private static partial Regex JsonEscapes();
}
