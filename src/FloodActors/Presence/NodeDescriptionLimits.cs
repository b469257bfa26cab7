using System.Text.Json;

namespace FloodActors.Presence;

/// <summary>The limits of the description that an application attaches to its node's advertisement.</summary>
internal static class NodeDescriptionLimits
{
    /// <summary>
    /// The maximum size of a description. It is half the limit of an advertisement, which also holds the node's links
    /// and groups.
    /// </summary>
    public const int MaxBytes = 512 << 10;

    /// <summary>
    /// The maximum JSON nesting depth. JSON readers stop at 64 levels by default, and the HTTP API adds three levels
    /// around the description.
    /// </summary>
    public const int MaxDepth = 60;

    /// <summary>Returns why a description cannot be published, as a clause, or null if it can.</summary>
    public static string? FindProblem(JsonElement description, int maxBytes)
    {
        using var writer = new Utf8JsonWriter(Stream.Null, new JsonWriterOptions { MaxDepth = MaxDepth });
        try
        {
            description.WriteTo(writer);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            return writer.CurrentDepth >= MaxDepth
                ? $"it is nested more than {MaxDepth} levels deep"
                : $"it cannot be written as JSON ({e.Message.TrimEnd('.')})";
        }
        var bytes = writer.BytesCommitted + writer.BytesPending;
        return bytes > maxBytes ? $"it has {bytes} bytes as JSON, and the limit is {maxBytes}" : null;
    }
}
