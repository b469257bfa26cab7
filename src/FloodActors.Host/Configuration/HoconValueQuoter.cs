using System.Text;

namespace FloodActors.Host.Configuration;

/// <summary>
/// Adds the quotes that HOCON requires but users often omit. Values that contain a colon, such as addresses and times,
/// are quoted. A missing value becomes <c>""</c>, because Akka's parser would otherwise take the next line as the
/// value.
/// </summary>
internal static class HoconValueQuoter
{
    /// <exception cref="FormatException">A value contains another setting.</exception>
    public static string AddQuotes(string text)
    {
        var quotes = new List<(int At, string Text)>();
        foreach (var slot in HoconScanner.Scan(text).Slots)
        {
            if (slot.Parts == 0 && !slot.IsElement) quotes.Add((slot.Value, " \"\""));
            foreach (var (start, end) in slot.Words)
            {
                var word = text.AsSpan(start, end - start);
                var shown = slot.Path.EndsWith("password", StringComparison.OrdinalIgnoreCase) ? "***" : word;
                if (word.Contains('=') || word[^1] == ':')
                    throw new FormatException(
                        $"line {HoconScanner.LineOf(text, start)}: '{shown}' is inside the value of {slot.Path}. Write "
                            + $"one setting per line, write a section as flood {{ ... }}, and quote values that "
                            + $"contain '='.");
                if (!word.Contains(':')) continue;
                quotes.Add((start, "\""));
                quotes.Add((end, "\""));
            }
        }
        if (quotes.Count == 0) return text;
        var quoted = new StringBuilder(text);
        foreach (var (at, added) in quotes.OrderByDescending(quote => quote.At)) quoted.Insert(at, added);
        return quoted.ToString();
    }
}
