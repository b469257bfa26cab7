using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

/// <summary>Compares <see cref="OrderedJsonReader"/> with <see cref="JsonSerializer"/>.</summary>
public sealed class OrderedJsonReaderTests
{
    private static readonly string[] s_fragments =
        ["", " ", "null", "true", "-1", "1e99", "0.5", "\"7\"", "\"\\ud800\"", "[]", "{}", "\"Id\"", ",", "}", "/**/"];

    private static readonly JsonSerializerOptions s_nonNullable =
        new(JsonSerializerOptions.Default) { RespectNullableAnnotations = true };

    private static readonly JsonSerializerOptions s_exact =
        new() { NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals };

    [Theory, InlineData(false), InlineData(true)]
    public void Every_accepted_body_has_the_value_that_the_serializer_reads(bool isWeb)
    {
        var options = isWeb ? JsonSerializerOptions.Web : JsonSerializerOptions.Default;
        Compare(new Order(7, "Zoë", 9.5m, 3, DayOfWeek.Friday, Guid.Empty, DateTimeOffset.UnixEpoch, true), options);
        Compare(new Sample(0.25, 'c', TimeSpan.FromHours(1)), options);
        Compare(new WithSetter(1) { Count = 2 }, options);
        Compare(
            new Route { Name = "a", Start = new(1, 2), Stops = [new(3, 4), null], Legs = [[5], []], Size = new(6) },
            options);
    }

    [Fact]
    public void Setter_and_factory_of_a_modified_contract_are_used()
    {
        var options = new JsonSerializerOptions
        {
            TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(type =>
            {
                if (type.Type == typeof(List<Point?>)) type.CreateObject = () => new List<Point?> { null };
                if (type.Type == typeof(Route))
                    type.Properties[0].Set = (route, name) => ((Route)route).Name = $"{name}!";
            }),
        };
        var json = JsonSerializer.SerializeToUtf8Bytes(new Route { Name = "a", Stops = [] }, options);

        var route = ReaderOf<Route>(options)!(json);

        Assert.Equal(("a!", 1), (route.Name, route.Stops!.Count));
    }

    [Fact]
    public void Codec_throws_the_exception_of_a_constructor_only_for_the_values_that_the_serializer_passes()
    {
        var codec = FloodCodec.Json<Positive>();
        Assert.Equal(2, codec.Decode("""{"Id":-1,"Id":2}"""u8.ToArray()).Id);
        Assert.Throws<ArgumentOutOfRangeException>(() => codec.Decode("""{"Id":-1}"""u8.ToArray()));
    }

    [Fact]
    public void Contract_that_does_more_than_pass_values_is_left_to_the_serializer()
    {
        Assert.Null(ReaderOf<int>());
        Assert.Null(ReaderOf<Holder<WithCallback>>());
        Assert.Null(ReaderOf<Holder<HashSet<int>>>());
        Assert.Null(ReaderOf<Holder<object>>());
        Assert.Null(ReaderOf<Holder<Sample?>>());
        Assert.Null(ReaderOf<Holder<Polymorphic>>());
        Assert.Null(ReaderOf<Recursive>());
        Assert.Null(ReaderOf<Populated>());
        Assert.Null(ReaderOf<WithCallback>());
        Assert.Null(ReaderOf<WithIgnoredMember>());
        Assert.Null(ReaderOf<WithConverter>());
        Assert.Null(ReaderOf<Reordered>());
        Assert.Null(ReaderOf<Order>(s_nonNullable));
    }

    [Fact]
    public void Codec_reads_members_in_any_order()
    {
        var codec = FloodCodec.Json<Point>();
        Assert.All(
            ["""{"X":1,"Y":2}""", """{"Y":2,"X":1}""", """{"x":1,"y":2}""", """{"X":1,"Y":2}"""],
            json => Assert.Equal(new Point(1, 2), codec.Decode(Encoding.UTF8.GetBytes(json))));
    }

    [Theory]
    [InlineData("""{"New":[{"Value":null}],"Value":{"X":1,"Y":2}}""")]
    [InlineData("""{"Value":{"X":1,"New":{"Y":3},"Newer":4,"Y":2}}""")]
    [InlineData("""{"Value":{"X":1,"Y":2,"Value":3},"X":4}""")]
    public void Unknown_member_is_skipped_unless_the_options_disallow_it(string json)
    {
        var body = Encoding.UTF8.GetBytes(json);
        var disallowing = new JsonSerializerOptions(JsonSerializerOptions.Default)
        {
            UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        };
        disallowing.MakeReadOnly();

        Assert.Equal(new Point(1, 2), ReaderOf<Holder<Point>>()!(body).Value);
        Assert.Throws<JsonException>(() => ReaderOf<Holder<Point>>(disallowing)!(body));
    }

    private static JsonBodyReader<T>? ReaderOf<T>(JsonSerializerOptions? options = null) =>
        OrderedJsonReader.TryCreate((JsonTypeInfo<T>)(options ?? JsonSerializerOptions.Default).GetTypeInfo(typeof(T)));

    /// <summary>Reads the value's JSON, and copies in which a random range is replaced.</summary>
    private static void Compare<T>(T value, JsonSerializerOptions options)
    {
        var (read, json, random) = (ReaderOf<T>(options)!, JsonSerializer.Serialize(value, options), new Random(1));
        Assert.Equal(JsonOf(value), JsonOf(read(Encoding.UTF8.GetBytes(json))));
        var accepted = 0;
        for (var i = 0; i < 3000; i++)
        {
            var from = random.Next(json.Length + 1);
            var body = Encoding.UTF8.GetBytes(json[..from] + s_fragments[random.Next(s_fragments.Length)]
                + json[Math.Min(json.Length, from + random.Next(5))..]);
            if (Record.Exception(() => read(body)) is not null) continue;
            Assert.Equal(JsonOf(JsonSerializer.Deserialize<T>(body, options)), JsonOf(read(body)));
            accepted++;
        }
        Assert.InRange(accepted, 50, 1500);

        string JsonOf(T? result) => JsonSerializer.Serialize(result, s_exact);
    }

    private sealed record Order(
        long Id, [property: JsonPropertyName("név")] string Name, decimal Total, int? Count, DayOfWeek Day, Guid Key,
        DateTimeOffset At, bool IsPaid);

    [method: JsonConstructor]
    private readonly record struct Sample(double Value, char Unit, TimeSpan Period);

    private sealed record Point(int X, int Y);

    private sealed record Holder<T>(T Value);

    private sealed record Recursive(List<Recursive> Children);

    [JsonDerivedType(typeof(Derived), "derived")]
    private record Polymorphic(int Id);

    private sealed record Derived(int Id) : Polymorphic(Id);

    private sealed record Positive(int Id)
    {
        public int Id { get; } = Id > 0 ? Id : throw new ArgumentOutOfRangeException(nameof(Id));
    }

    private record struct Size(int Width);

    private sealed class Route
    {
        public string? Name { get; set; }

        public Point? Start { get; init; }

        public List<Point?>? Stops { get; set; }

        public IReadOnlyList<int[]>? Legs { get; set; }

        public Size Size { get; set; }
    }

    private sealed class Populated
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Values { get; set; } = [1];
    }

    private sealed record WithIgnoredMember([property: JsonIgnore] int Id);

    private sealed record WithConverter([property: JsonConverter(typeof(JsonStringEnumConverter))] DayOfWeek Day);

    private sealed record Reordered([property: JsonPropertyOrder(1)] int X, int Y);

    private sealed record WithSetter(int Id)
    {
        public int Count { get; init; }
    }

    private sealed record WithCallback(int Id) : IJsonOnDeserialized
    {
        public void OnDeserialized() => ArgumentOutOfRangeException.ThrowIfNegative(Id);
    }
}
