using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors;

/// <summary>
/// Lets a <see cref="FloodNode"/> be the key of a JSON object, as <c>NAME (ADDRESS)</c>, because names need not be
/// unique. As a value, a node is an ordinary object. The class is public for source-generated serializer contexts.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class FloodNodeJsonConverter : JsonConverter<FloodNode>
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonTypeInfo<Fields>> Contracts = [];

    /// <inheritdoc/>
    public override FloodNode Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var node = JsonSerializer.Deserialize(ref reader, ContractFor(options))!;
        return new FloodNode(node.Address, node.Name)
        {
            IsSelf = node.IsSelf, Since = node.Since, About = node.About,
            Shares = node.Shares ?? [], Answers = node.Answers ?? [], Links = node.Links ?? [],
        };
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, FloodNode value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(value);
        var fields = new Fields(
            value.Address, value.Name, value.IsSelf, value.Since, value.About, value.Shares, value.Answers,
            value.Links);
        JsonSerializer.Serialize(writer, fields, ContractFor(options));
    }

    /// <inheritdoc/>
    public override FloodNode ReadAsPropertyName(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var key = reader.GetString()!;
        return key.LastIndexOf(" (", StringComparison.Ordinal) is >= 0 and var end && key.EndsWith(')')
            ? new FloodNode(key[(end + 2)..^1], key[..end])
            : throw new JsonException($"The key '{key}' does not name a node as 'NAME (ADDRESS)'.");
    }

    /// <inheritdoc/>
    public override void WriteAsPropertyName(Utf8JsonWriter writer, FloodNode value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(value);
        writer.WritePropertyName($"{value.Name} ({value.Address})");
    }

    /// <summary>Applies the caller's options, whose source-generated resolver would not know the fields.</summary>
    private static JsonTypeInfo<Fields> ContractFor(JsonSerializerOptions options) => Contracts.GetValue(
        options, static given =>
        {
            var resolver = JsonTypeInfoResolver.Combine(given.TypeInfoResolver, FieldsContext.Default);
            var extended = new JsonSerializerOptions(given) { TypeInfoResolver = resolver };
            return (JsonTypeInfo<Fields>)extended.GetTypeInfo(typeof(Fields));
        });

    /// <summary>The properties of a node. A converter cannot call the default serialization of its own type.</summary>
    private sealed record Fields(
        string Address, string Name, bool IsSelf = false, DateTimeOffset? Since = null, JsonElement? About = null,
        IReadOnlyList<string>? Shares = null, IReadOnlyList<string>? Answers = null,
        IReadOnlyList<string>? Links = null);

    [JsonSerializable(typeof(Fields), GenerationMode = JsonSourceGenerationMode.Metadata)]
    private sealed partial class FieldsContext : JsonSerializerContext;
}
