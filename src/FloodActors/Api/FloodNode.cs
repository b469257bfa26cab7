using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Queries;

namespace FloodActors;

/// <summary>A reachable node of the flood; see <see cref="FloodPresenceExtensions.NodesAsync(Flood)"/>.</summary>
/// <param name="Address">The address of the node's flood, as other nodes dial it.</param>
/// <param name="Name">The node's <c>node-name</c>, or its address if it does not advertise itself.</param>
public sealed record FloodNode(string Address, string Name)
{
    /// <summary>Whether this is the local node.</summary>
    public bool IsSelf { get; init; }

    /// <summary>
    /// The start time of the node's process, by its own clock. Null if the node does not advertise itself, because its
    /// application does not use this package.
    /// </summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>
    /// The name of the node's application: the host's <c>ApplicationName</c>, or else the name of the entry assembly.
    /// Null if the node does not advertise itself.
    /// </summary>
    public string? Application { get; init; }

    /// <summary>The description that the node's application passed to <c>DescribeAsync</c>, or null.</summary>
    public JsonElement? About { get; init; }

    /// <summary>The consumer groups that the node is a member of, as <c>TOPIC/NAME</c>.</summary>
    public IReadOnlyList<string> Shares { get; init; } = [];

    /// <summary>The names of the queries that the node answers; see <c>AskAllAsync</c>.</summary>
    public IReadOnlyList<string> Answers { get; init; } = [];

    /// <summary>The addresses of the node's known peers.</summary>
    public IReadOnlyList<string> Links { get; init; } = [];

    /// <summary>Deserializes <see cref="About"/>. Returns the type's default if there is no description.</summary>
    /// <exception cref="JsonException">The description does not match the type.</exception>
    public T? AboutAs<T>(JsonTypeInfo<T> type) => About is { } about ? about.Deserialize(type) : default;

    /// <inheritdoc cref="AboutAs{T}(JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    public T? AboutAs<T>() => About is { } about
        ? EmbeddedJsonValueCodec<T>.ByReflection().Decode(JsonMarshal.GetRawUtf8Value(about).ToArray()) : default;
}
