using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using FloodActors.Storage;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Groups dead letters by cause. A cause is the error message with <c>*</c> in place of quoted text and of each word
/// that contains a digit or an <c>@</c>, except for an HTTP status. The exception's type plays no part, because a long
/// queue is replicated without its exceptions.
/// </summary>
internal static partial class DeadLetterGrouping
{
    private const int IdBytes = 8;
    private const int MaxReasonLength = 2_000;
    private const int MaxLabelLength = 300;

    public static string LabelOf(string storedReason)
    {
        var reason = DeadLetterReason.Split(storedReason).Reason;
        return Cut(Variables().Replace(Cut(reason, MaxReasonLength), "*"), MaxLabelLength).ReplaceLineEndings(" ");
    }

    /// <summary>Returns a short name for a cause, which is the same on every node.</summary>
    public static string IdOf(string label) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(label)), 0, IdBytes);

    public static bool IsId(string text) => text.Length == 2 * IdBytes && text.All(char.IsAsciiHexDigitLower);

    private static string Cut(string text, int length) =>
        text.Length <= length ? text : text[..(char.IsLowSurrogate(text[length]) ? length - 1 : length)];

    [GeneratedRegex(
        """
        (?<!\w) (?: '[^']*' | "[^"]*" )                                 # quoted text, but no apostrophe
        | (?<![\w.@+-])                                                 # the start of a word
          (?! (?<= \b (?:HTTP|status|status\ code) :?\ ) [1-5]\d\d\b )  # that is no HTTP status
          [\w.+-]*? [\d@] (?: [\w@+-] | \.\w | [,:]\d )*
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Variables();
}
