using System.Text;
using System.Text.Json;

namespace FloodActors;

/// <summary>Decides whether a message matches the text that an operator searches for.</summary>
internal static class MessageSearch
{
    /// <summary>
    /// Returns true if the payload, topic, key, origin or a header contains the text, ignoring case. The id and the
    /// trace id match only as a whole, because a short number occurs in many of them by chance.
    /// </summary>
    public static bool Matches(FloodMessage message, string find)
    {
        return find.Length == 0 || IsIn(message.Topic) || IsIn(message.Key) || IsIn(message.Origin)
            || IsIn(Encoding.UTF8.GetString(message.Body.Span))
            || (message.Kind == PayloadKind.Json && IsInEscapedString(message.Body.Span, find))
            || message.Headers.Any(header => IsIn(header.Key) || IsIn(header.Value))
            || (find.Length == 32 && (IsIn(message.Id.ToString()) || IsIn(message.Trace?.TraceId.ToString())));

        bool IsIn(string? text) => text?.Contains(find, StringComparison.OrdinalIgnoreCase) == true;
    }

    /// <summary>Searches the strings that a serializer has escaped, such as names with accents.</summary>
    private static bool IsInEscapedString(ReadOnlySpan<byte> json, string find)
    {
        if (!json.Contains((byte)'\\')) return false;
        try
        {
            for (var reader = new Utf8JsonReader(json); reader.Read();)
            {
                if (reader.ValueIsEscaped && reader.GetString()!.Contains(find, StringComparison.OrdinalIgnoreCase))
                    return true;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Invalid JSON has already been searched as text.
        }
        return false;
    }
}
