using System.Text;

namespace FloodActors.Host.Input;

/// <summary>Opens files and standard input as text: UTF-8, unless a byte-order mark names another encoding.</summary>
internal static class TextInput
{
    /// <summary>Stands for invalid UTF-8. Unlike U+FFFD, this pair of noncharacters occurs in no real text.</summary>
    private const string Invalid = "\uFFFE\uFFFF";

    /// <summary>Does not throw, so that the lines around an invalid one can still be read.</summary>
    private static readonly Encoding Utf8 =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(Invalid));

    public static StreamReader Open(Stream stream) => new(stream, Utf8, bufferSize: 64 << 10);

    /// <summary>Returns what is wrong with text from a reader, as the predicate of a sentence, or null.</summary>
    public static string? ProblemWith(string text, StreamReader source) =>
        text.Contains('\0') ? "has null bytes, possibly because it is damaged, or is UTF-16 without a byte-order mark; "
            + "save it as UTF-8"
        : source.CurrentEncoding is UTF8Encoding
            ? text.Contains(Invalid) ? "is not UTF-8; save it as UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8"
                : null
        : text.Contains('\uFFFD') ? $"is not valid {source.CurrentEncoding.WebName}; save it as UTF-8" : null;

    /// <summary>
    /// Like <see cref="ProblemWith"/>, for the start of an input whose lines end with a line feed. A carriage return
    /// within the first line shows that they do not.
    /// </summary>
    public static string? ProblemWithStart(string text, StreamReader source) => ProblemWith(text, source)
        ?? (text.Split('\n', 2)[0].TrimEnd('\r').Contains('\r')
            ? "has line ends that are only a carriage return; convert them: tr '\\r' '\\n'" : null);
}
