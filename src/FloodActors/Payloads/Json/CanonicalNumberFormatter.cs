using System.Globalization;

namespace FloodActors.Payloads;

/// <summary>
/// Formats numbers as RFC 8785 requires, which is how ECMAScript prints the nearest double (ECMA-262,
/// Number::toString).
/// <para>
/// .NET supplies the digits, and this class places the decimal point and the exponent.
/// </para>
/// </summary>
internal static class CanonicalNumberFormatter
{
    /// <summary>A buffer size in bytes that is large enough for any formatted number.</summary>
    public const int MaxLength = 32;

    /// <summary>Every integer with at most this many digits is exactly representable as a double.</summary>
    private const int ExactDigits = 15;

    /// <summary>
    /// Writes a JSON number literal in canonical form. Rejects literals that would not round-trip: magnitudes beyond
    /// the range of a double, and integers that a double cannot distinguish from their neighbours.
    /// </summary>
    public static bool TryWrite(ReadOnlySpan<byte> literal, Span<byte> to, out int written, out string? error)
    {
        error = null;
        var negative = literal[0] == '-';
        var isInteger = literal.IndexOfAny((byte)'.', (byte)'e', (byte)'E') < 0;
        if (isInteger && literal.Length - (negative ? 1 : 0) <= ExactDigits)
        {
            var canonical = literal.SequenceEqual("-0"u8) ? "0"u8 : literal;
            canonical.CopyTo(to);
            written = canonical.Length;
            return true;
        }

        var value = double.Parse(literal, NumberStyles.Float, CultureInfo.InvariantCulture);
        if (!double.IsFinite(value))
        {
            written = 0;
            error = $"the number {Show(literal)} is beyond what a JSON number can hold (1.7976931348623157e308); "
                + "send it as a string";
            return false;
        }

        written = Format(value, to);
        if (!isInteger || SameInteger(literal[(negative ? 1 : 0)..], value))
            return true;

        error = $"the integer {Show(literal)} would become {Show(to[..written])}, since JSON numbers are doubles; "
            + "send it as a string";
        return false;
    }

    /// <summary>Formats a finite double as ECMAScript does, and returns the number of bytes written.</summary>
    public static int Format(double value, Span<byte> to)
    {
        if (value == 0)
        {
            to[0] = (byte)'0';
            return 1;
        }

        Span<byte> digits = stackalloc byte[MaxLength];
        var k = ShortestDigits(Math.Abs(value), digits, out var n);
        digits = digits[..k];
        var at = 0;
        if (value < 0)
            to[at++] = (byte)'-';

        // The variable names follow ECMA-262: k is the number of digits, and the value is 0.digits * 10^n.
        if (n is > 0 and <= 21)
        {
            if (k <= n)
            {
                digits.CopyTo(to[at..]);
                to.Slice(at + k, n - k).Fill((byte)'0');
                return at + n;
            }

            digits[..n].CopyTo(to[at..]);
            to[at + n] = (byte)'.';
            digits[n..].CopyTo(to[(at + n + 1)..]);
            return at + k + 1;
        }

        if (n is > -6 and <= 0)
        {
            "0."u8.CopyTo(to[at..]);
            to.Slice(at + 2, -n).Fill((byte)'0');
            digits.CopyTo(to[(at + 2 - n)..]);
            return at + 2 - n + k;
        }

        to[at++] = digits[0];
        if (k > 1)
        {
            to[at++] = (byte)'.';
            digits[1..].CopyTo(to[at..]);
            at += k - 1;
        }

        to[at++] = (byte)'e';
        var exponent = n - 1;
        to[at++] = exponent < 0 ? (byte)'-' : (byte)'+';
        Math.Abs(exponent).TryFormat(to[at..], out var length, default, CultureInfo.InvariantCulture);
        return at + length;
    }

    /// <summary>
    /// Writes the shortest digits that round-trip to the value, without leading or trailing zeros, and returns their
    /// count. The value equals 0.digits * 10^<paramref name="n"/>.
    /// </summary>
    private static int ShortestDigits(double positive, Span<byte> digits, out int n)
    {
        Span<byte> text = stackalloc byte[MaxLength];
        positive.TryFormat(text, out var length, "R", CultureInfo.InvariantCulture);
        text = text[..length];
        var exponent = 0;
        var e = text.IndexOf((byte)'E');
        if (e >= 0)
        {
            exponent = int.Parse(text[(e + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
            text = text[..e];
        }

        var k = 0;
        var point = -1;
        var leadingZeros = 0;
        foreach (var c in text)
        {
            if (c == '.')
                point = k + leadingZeros;
            else if (k == 0 && c == '0')
                leadingZeros++;
            else
                digits[k++] = c;
        }

        n = (point < 0 ? k + leadingZeros : point) - leadingZeros + exponent;
        while (k > 1 && digits[k - 1] == '0')
            k--;
        return k;
    }

    /// <summary>
    /// True if an integer literal keeps its digits when it is printed as a double. Being exactly representable is not
    /// enough: 2^64 is, but it prints as 18446744073709552000, and the receiver would see those digits.
    /// </summary>
    private static bool SameInteger(ReadOnlySpan<byte> literal, double value)
    {
        Span<byte> digits = stackalloc byte[MaxLength];
        var k = ShortestDigits(Math.Abs(value), digits, out var n);
        return literal.Length == n && literal[..k].SequenceEqual(digits[..k])
            && literal[k..].IndexOfAnyExcept((byte)'0') < 0;
    }

    private static string Show(ReadOnlySpan<byte> literal)
    {
        const int maxLength = 60;
        var shown = literal.Length <= maxLength ? literal : literal[..maxLength];
        var text = System.Text.Encoding.ASCII.GetString(shown);
        return literal.Length <= maxLength ? text : $"{text}... ({literal.Length} digits)";
    }
}
