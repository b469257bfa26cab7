using System.Buffers;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

/// <summary>
/// Compares the codec with <see cref="JsonSerializer"/> for random types, attributes, options and messages, with
/// reflection and with a generated context. Set <c>FLOOD_SHAPE_SEED</c> to try others.
/// </summary>
public sealed class JsonDifferentialTests
{
    private const int TypeCount = 40;
    private const int MessageCount = 25;

    private static readonly string[] Values = ["null", "7", "\"7\"", "\"NaN\"", "false", "[\"7\"]", "{}", "7/**/"];

    private static readonly Action<JsonSerializerOptions>[] Settings =
    [
        options => options.AllowDuplicateProperties = false,
        options => options.DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        options => options.IgnoreReadOnlyProperties = true,
        options => options.IncludeFields = true,
        options => options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals,
        options => options.PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate,
        options => options.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        options => options.ReadCommentHandling = JsonCommentHandling.Skip,
        options => options.ReferenceHandler = ReferenceHandler.Preserve,
        options => options.RespectNullableAnnotations = true,
        options => options.RespectRequiredConstructorParameters = true,
        options => options.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        options => options.Converters.Add(new JsonStringEnumConverter()),
    ];

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("FLOOD_SHAPE_SEED") ?? "1");

    private readonly Random _random = new(Seed);
    private int _fastReads;

    [Fact, Trait("Tier", "Integration")]
    public void Codec_agrees_with_the_serializer_on_every_path()
    {
        var source = new AttributedTypeGenerator(_random).Generate(TypeCount);
        var context = GeneratedTypes.Compile(source).GetType("Context")!;
        IJsonTypeInfoResolver[] resolvers =
            [new DefaultJsonTypeInfoResolver(), (JsonSerializerContext)context.GetProperty("Default")!.GetValue(null)!];
        var compare = GetType().GetMethod(nameof(Compare), BindingFlags.Instance | BindingFlags.NonPublic)!;

        List<string> failures =
        [
            .. from value in (object[])context.GetProperty("Values")!.GetValue(null)!
               from resolver in resolvers
               from defaults in new[] { JsonSerializerDefaults.General, JsonSerializerDefaults.Web }
               let error = Record.Exception(() =>
                   compare.MakeGenericMethod(value.GetType()).Invoke(this, [value, NextOptions(defaults, resolver)]))
               where error is not null
               select $"{value.GetType()}, {resolver.GetType().Name}, {defaults}: {error.GetBaseException().Message}",
        ];

        Assert.True(failures.Count == 0, $"Seed {Seed}:\n{string.Join('\n', failures)}\n{source}");
        Assert.InRange(_fastReads, TypeCount * MessageCount, int.MaxValue);
    }

    /// <summary>Returns the state of the value that is read, or null if reading throws.</summary>
    private static string? Outcome(Func<object?> read)
    {
        object? value = null;
        return Record.Exception(() => value = read()) is null ? GeneratedTypes.StateOf(value) : null;
    }

    private void Compare<T>(T value, JsonSerializerOptions options)
    {
        // The serializer itself refuses some combinations of attributes and options.
        if (Outcome(() => JsonSerializer.Deserialize<T>(JsonSerializer.Serialize(value, options), options)) is null)
            return;
        var (codec, written) = ((JsonCodec<T>)FloodCodec.Json<T>(options), new ArrayBufferWriter<byte>());
        codec.Encode(value, written);
        Assert.Equal(JsonSerializer.Serialize(value, options), Encoding.UTF8.GetString(written.WrittenSpan));
        // Each failure disables a fast path, so the codec scans the messages below.
        Assert.All(codec.Reader.FastPaths, _ => Assert.Null(Outcome(() => codec.Decode("?"u8.ToArray()))));
        for (var i = 0; i < MessageCount; i++)
        {
            // The codec has its own rules for names in another case, so only its paths are compared for those.
            var changesCase = i % 4 == 0;
            var json = Mutate(JsonElement.Parse(written.WrittenSpan), changesCase);
            var body = Encoding.UTF8.GetBytes(json);
            var scanned = Outcome(() => codec.Decode(body));
            var expected = changesCase ? scanned : Outcome(() => JsonSerializer.Deserialize<T>(body, options));
            Assert.True(scanned == expected, $"{json} is read as '{scanned}' instead of '{expected}'.");
            foreach (var fast in codec.Reader.FastPaths.Select(path => Outcome(() => path(body))).OfType<string>())
            {
                Assert.True(fast == expected, $"A fast path reads {json} as '{fast}' instead of '{expected}'.");
                Assert.True(codec.Reader.Scan(body).Mismatch is null, $"A fast path hides the mismatch of {json}.");
                _fastReads++;
            }
        }
    }

    private JsonSerializerOptions NextOptions(JsonSerializerDefaults defaults, IJsonTypeInfoResolver resolver)
    {
        var options = new JsonSerializerOptions(defaults) { TypeInfoResolver = resolver };
        foreach (var set in Settings.Where(_ => _random.Next(8) == 0)) set(options);
        return options;
    }

    /// <summary>Adds, removes, repeats, moves and changes members at every level.</summary>
    private string Mutate(JsonElement json, bool changesCase)
    {
        if (json.ValueKind != JsonValueKind.Object)
            return json.ValueKind == JsonValueKind.Number && _random.Next(10) == 0 ? $"\"{json}\"" : json.GetRawText();
        var members = json.EnumerateObject().Select(one => (one.Name, Value: Mutate(one.Value, changesCase))).ToList();
        for (var changes = _random.Next(3); changes > 0 && members.Count > 0; changes--)
        {
            var index = _random.Next(members.Count);
            var (name, value) = members[index];
            if (_random.Next(3) == 0) members.RemoveAt(index);
            if (_random.Next(6) == 0) continue;
            name = _random.Next(2) == 0 ? "Added" : changesCase ? name.ToUpperInvariant() : name;
            if (_random.Next(2) == 0) value = Values[_random.Next(Values.Length)];
            members.Insert(_random.Next(members.Count + 1), (name, value));
        }
        return $"{{{string.Join(',', members.Select(member => $"\"{member.Name}\":{member.Value}"))}}}";
    }
}
