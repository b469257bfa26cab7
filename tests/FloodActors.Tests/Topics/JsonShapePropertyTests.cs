using System.Buffers;
using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using static FloodActors.Tests.Topics.GeneratedTypes;

namespace FloodActors.Tests.Topics;

/// <summary>
/// Compiles random types with the JSON source generator, and checks that a value either round-trips completely or is
/// refused before it is sent. Set <c>FLOOD_SHAPE_SEED</c> to try other types.
/// </summary>
public sealed class JsonShapePropertyTests
{
    private const int ShapeCount = 50;

    /// <summary>The fewest shapes that source generation must support, and the fewest that it may refuse.</summary>
    private const int MinOfEachKind = ShapeCount / 5;

    [Fact]
    [Trait("Tier", "Integration")]
    public void Value_of_a_generated_type_round_trips_completely_or_is_refused()
    {
        var seed = int.Parse(Environment.GetEnvironmentVariable("FLOOD_SHAPE_SEED") ?? "1");
        var generator = new TypeShapeGenerator(seed);
        List<TypeShape> shapes = [];
        while (shapes.Count < ShapeCount || shapes.Count(shape => shape.WithGenerator) < MinOfEachKind
            || shapes.Count(shape => !shape.WithGenerator) < MinOfEachKind)
            shapes.Add(generator.NextObject(depth: shapes.Count % 3));
        // The source generator would give List<int>[] and List<int[]> one name, and then omit one of them (SYSLIB1031).
        var attributes = generator.Types.Select(
            (type, i) => $"[JsonSerializable(typeof({type}), TypeInfoPropertyName = \"Info{i}\")]");
        var assembly = Compile($$"""
            using System.Collections.Generic;
            using System.Collections.ObjectModel;
            using System.Text.Json.Serialization;
            {{generator.Declarations}}
            {{string.Concat(attributes)}}
            public partial class Context : JsonSerializerContext
            {
                public static object[] Values => [{{string.Join(", ", shapes.Select(shape => shape.Value))}}];
            }
            """);
        var contextType = assembly.GetType("Context")!;
        var context = (JsonSerializerContext)contextType.GetProperty("Default")!.GetValue(null)!;
        var values = (object[])contextType.GetProperty("Values")!.GetValue(null)!;

        var failures = new List<string>();
        foreach (var (shape, value) in shapes.Zip(values))
        {
            var type = assembly.GetType(shape.Type)!;
            var check = typeof(JsonShapePropertyTests)
                .GetMethod(nameof(FindFailure), BindingFlags.Static | BindingFlags.NonPublic)!.MakeGenericMethod(type);
            if (check.Invoke(null, [value, null, shape.WithReflection]) is string reflection)
                failures.Add($"{type} with reflection: {reflection}");
            if (check.Invoke(null, [value, context.GetTypeInfo(type), shape.WithGenerator]) is string generated)
                failures.Add($"{type} with source generation: {generated}");
        }
        Assert.True(failures.Count == 0, $"Seed {seed}:\n{string.Join('\n', failures)}\n{generator.Declarations}");
    }

    private static string? FindFailure<T>(T value, JsonTypeInfo<T>? contract, bool isSupported)
    {
        var bytes = new ArrayBufferWriter<byte>();
        IFloodCodec<T> codec;
        try
        {
            codec = contract is null ? FloodCodec.Json<T>() : FloodCodec.Json(contract);
            codec.Encode(value, bytes);
        }
        catch (NotSupportedException e)
        {
            return isSupported ? $"refused: {e.Message}" : null;
        }
        var json = Encoding.UTF8.GetString(bytes.WrittenSpan);
        // A topic of such a type logs a warning, and only readers of the derived types get its values whole.
        if (!isSupported && codec is FloodActors.Topics.JsonCodec<T> { AmbiguousBaseType: not null }) return null;
        // Other programs may write camel case, and may have members whose names differ from ours only in case.
        var camelCase = json.Replace("\"Member", "\"member").Replace("\"First", "\"first");
        var withTwins = Regex.Replace(json, "\"Member(\\d+)\":(\\d+)(?=[,}])", "\"member$1\":-1,$0,\"MEMBER$1\":-2");
        // The codec changes its strategy after each kind of message, so every kind is read by several strategies.
        foreach (var message in new[] { json, camelCase, camelCase, json, withTwins, camelCase, withTwins, json })
        {
            try
            {
                var arrived = StateOf(codec.Decode(Encoding.UTF8.GetBytes(message)));
                if (arrived != StateOf(value)) return $"{StateOf(value)} arrived as {arrived} from {message}";
            }
            catch (Exception e)
            {
                return $"accepted, but {message} cannot be decoded: {e.Message}";
            }
        }
        return null;
    }
}
