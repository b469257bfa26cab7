using System.Buffers;
using System.Globalization;
using System.Text;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Output;

/// <summary>
/// Makes a line of JSON safe to print on a terminal, by escaping the characters that <see cref="TerminalSanitizer"/>
/// considers unsafe. The JSON value does not change, because these characters occur only inside strings.
/// </summary>
internal static class TerminalSafeJson
{
    /// <summary>Returns an escaped copy, or the original line if it needs no escapes.</summary>
    public static ReadOnlySpan<byte> Apply(ReadOnlySpan<byte> line)
    {
        var first = IndexOfUnsafe(line);
        if (first < 0) return line;
        var escaped = new ArrayBufferWriter<byte>(line.Length + 64);
        while (first >= 0)
        {
            escaped.Write(line[..first]);
            Rune.DecodeFromUtf8(line[first..], out var rune, out var length);
            foreach (var unit in rune.ToString())
                Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\\u{(int)unit:x4}"), escaped);
            line = line[(first + length)..];
            first = IndexOfUnsafe(line);
        }
        escaped.Write(line);
        return escaped.WrittenSpan;
    }

    /// <summary>Returns the escaped JSON text of a record of <see cref="AdminJson"/>.</summary>
    public static string TextOf(object record) => TextOf(AdminJson.BytesOf(record).Span);

    /// <summary>Returns escaped JSON text. Commands print JSON only in this form.</summary>
    public static string TextOf(ReadOnlySpan<byte> json) => Encoding.UTF8.GetString(Apply(json));

    private static int IndexOfUnsafe(ReadOnlySpan<byte> line)
    {
        var at = 0;
        while (line[at..].IndexOfAnyInRange((byte)0x7F, (byte)0xFF) is var next and >= 0)
        {
            at += next;
            Rune.DecodeFromUtf8(line[at..], out var rune, out var length);
            if (TerminalSanitizer.IsUnsafe(rune)) return at;
            at += length;
        }
        return -1;
    }
}
