using System.Text;
using System.Text.Json;
using FloodActors.AspNetCore;
using FloodActors.Host.Output;

namespace FloodActors.Host.Input;

/// <summary>Checks the JSON values that a user types or pipes into the CLI.</summary>
internal static class JsonInput
{
    /// <summary>Returns a sentence that says why the text is not one JSON value, or null if it is one.</summary>
    public static string? ProblemWith(string text, int maxDepth)
    {
        try
        {
            using var value = JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = maxDepth });
            return null;
        }
        catch (JsonException e)
        {
            if (string.IsNullOrWhiteSpace(text)) return "the JSON value is empty.";
            return $"'{HumanFormat.Truncate(text, 60)}' is not JSON at "
                + JsonSyntaxErrorFormatter.Describe(e, Encoding.UTF8.GetBytes(text), maxDepth)
                + (char.IsLetter(text.TrimStart()[0]) ? " A string needs its own double quotes, as in \"text\"." : "");
        }
    }
}
