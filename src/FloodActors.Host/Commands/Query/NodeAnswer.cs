using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>A node's answer, as a record and as the bytes that the node sent.</summary>
internal sealed record NodeAnswer<T>(T Value, ReadOnlyMemory<byte> Json)
{
    /// <summary>Returns the JSON or the lines of text, made safe for a terminal.</summary>
    public IEnumerable<string> Lines(bool asJson, Func<T, IEnumerable<string>> linesOf) =>
        asJson ? [TerminalSafeJson.TextOf(Json.Span)] : linesOf(Value).Select(TerminalSanitizer.Of);

    /// <summary>Prints the <see cref="Lines"/>, and returns the exit code of a success.</summary>
    public int Print(bool asJson, Func<T, IEnumerable<string>> linesOf)
    {
        foreach (var line in Lines(asJson, linesOf)) Console.Out.WriteLine(line);
        return ExitCodes.Done;
    }
}
