using System.Text;

namespace FloodActors.Host.Input;

/// <summary>A line of input.</summary>
/// <param name="Number">The line's number, counted from 1.</param>
/// <param name="Text">The line without its ending; incomplete if <paramref name="Size"/> exceeds the limit.</param>
/// <param name="Size">The length of the whole line in UTF-8.</param>
/// <param name="Problem">See <see cref="TextInput.ProblemWith"/>.</param>
internal readonly record struct InputLine(long Number, string Text, long Size, string? Problem);

/// <summary>
/// Splits a stream into lines. Unlike <see cref="StreamReader.ReadLine"/>, it holds no more than a line of the allowed
/// size in memory, and keeps a carriage return within a line.
/// </summary>
internal static class LineReader
{
    public static IEnumerable<InputLine> Read(Stream stream, int maxBytes)
    {
        using var reader = TextInput.Open(stream);
        for (var number = 1L; ; number++)
        {
            var (line, size, returns, next) = (new StringBuilder(), 0L, 0L, 0);
            // Read single characters, because a read of a block can wait for more although a line is complete.
            while ((next = reader.Read()) is not ('\n' or -1))
            {
                size += next < 0x80 ? 1 : next < 0x800 || char.IsSurrogate((char)next) ? 2 : 3;
                returns = next == '\r' ? returns + 1 : 0;
                if (size <= maxBytes) line.Append((char)next);
            }
            if (next < 0 && size == 0) yield break;
            // The carriage return of a Windows line ending is not part of the line.
            var text = line.ToString().TrimEnd('\r');
            var problem = number == 1 ? TextInput.ProblemWithStart(text, reader) : TextInput.ProblemWith(text, reader);
            yield return new(number, text, size - returns, problem);
            if (next < 0) yield break;
        }
    }
}
