using System.Globalization;

namespace FloodActors;

/// <summary>Makes the words of a human-readable text agree with a count.</summary>
internal static class Plural
{
    /// <summary>Formats a count with a noun whose plural ends in "s": "1 message", "2 messages".</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {Form(count, noun, noun + "s")}");

    /// <summary>Chooses the singular or the plural wording for a count.</summary>
    public static string Form(long count, string singular, string plural) => count == 1 ? singular : plural;
}
