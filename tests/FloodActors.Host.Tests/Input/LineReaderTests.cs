using System.Text;
using FloodActors.Host.Input;

namespace FloodActors.Host.Tests.Input;

public sealed class LineReaderTests
{
    [Theory, InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE"), InlineData("utf-32")]
    public void Input_with_a_mark_and_Windows_line_ends_is_read(string name)
    {
        var encoding = Encoding.GetEncoding(name);

        var lines = Read([.. encoding.GetPreamble(), .. encoding.GetBytes("grüße €😀\r\n\r\na\rb\r\r\nlast")]);

        Assert.Equal(
            [new(1, "grüße €😀", 15, null), new(2, "", 0, null), new(3, "a\rb", 3, null), new(4, "last", 4, null)],
            lines);
    }

    [Theory]
    [InlineData("utf-16", "one\ntwo\n", "UTF-16 without a byte-order mark")]
    [InlineData("utf-16BE", "one\ntwo\n", "UTF-16 without a byte-order mark")]
    [InlineData("latin1", "grüße\n", "is not UTF-8"), InlineData("latin1", "ï»¿grüße\n", "is not UTF-8")]
    [InlineData("latin1", "ÿþa\0b", "is not valid utf-16"), InlineData("utf-8", "one\rtwo\r", "only a carriage return")]
    public void Every_line_of_other_input_names_the_cause(string encoding, string text, string cause)
    {
        var lines = Read(Encoding.GetEncoding(encoding).GetBytes(text));

        Assert.NotEmpty(lines);
        Assert.All(lines, line => Assert.Contains(cause, line.Problem));
    }

    [Fact]
    public void Replacement_character_and_noncharacter_in_UTF8_are_text() =>
        Assert.Equal([new(1, "\uFFFD", 3, null), new(2, "\uFFFF", 3, null)], Read([.. "\uFFFD\n\uFFFF\n"u8]));

    [Fact]
    public void Long_line_is_measured_but_not_kept() =>
        Assert.Equal([new(1, "abc", 6, null), new(2, "ghi", 3, null)], Read([.. "abcdef\nghi\r\n"u8], maxBytes: 3));

    private static List<InputLine> Read(byte[] bytes, int maxBytes = 100) =>
        [.. LineReader.Read(new MemoryStream(bytes), maxBytes)];
}
