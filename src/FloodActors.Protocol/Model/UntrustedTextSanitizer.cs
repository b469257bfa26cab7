using System.Globalization;
using System.Text;

namespace FloodActors;

/// <summary>
/// Sanitizes text from a user or a peer for logs and error messages: bounded length, a single line and no terminal
/// control characters.
/// </summary>
internal static class UntrustedTextSanitizer
{
    /// <summary>
    /// Replaces control, format and separator characters, and truncates after <paramref name="maxLength"/> characters.
    /// </summary>
    public static string Sanitize(ReadOnlySpan<char> text, int maxLength, char replacement = '?')
    {
        var sanitized = new StringBuilder(Math.Min(text.Length, maxLength) + 3);
        foreach (var character in text[..Math.Min(text.Length, maxLength)])
            sanitized.Append(IsPrintable(character) ? character : replacement);
        return text.Length > maxLength ? sanitized.Append("...").ToString() : sanitized.ToString();
    }

    /// <summary>
    /// Writes unprintable characters as <c>\uXXXX</c>, so that the user can find them, and truncates the result after
    /// about <paramref name="maxLength"/> characters. The default keeps any valid name whole.
    /// </summary>
    public static string Escape(ReadOnlySpan<char> text, int maxLength = 256)
    {
        var escaped = new StringBuilder();
        while (!text.IsEmpty && escaped.Length < maxLength)
        {
            Rune.DecodeFromUtf16(text, out _, out var length);
            if (length == 2 || IsPrintable(text[0])) escaped.Append(text[..length]);
            else escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[0]:X4}");
            text = text[length..];
        }
        return escaped.Append(text.IsEmpty ? "" : "...").ToString();
    }

    /// <summary>Escapes longer text, such as an exception's message. The limit keeps one log entry readable.</summary>
    public static string EscapeMessage(ReadOnlySpan<char> text) => Escape(text, maxLength: 4_000);

    private static bool IsPrintable(char character) => char.GetUnicodeCategory(character) is not (
        UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator
        or UnicodeCategory.ParagraphSeparator or UnicodeCategory.Surrogate
        or UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned);
}
