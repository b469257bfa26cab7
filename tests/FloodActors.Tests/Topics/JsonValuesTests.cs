using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Globalization;
using System.Numerics;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;

namespace FloodActors.Tests.Topics;

/// <summary>Round trips of common message types through the default JSON codec of a topic.</summary>
public sealed class JsonValuesTests
{
    private static readonly DateTime Noon = new(2026, 3, 4, 12, 0, 0, 123, DateTimeKind.Utc);

    public static TheoryData<Case> Supported => new(
        new Case<SimpleRecordModel>(new("a", 1.10m, Side.Sell, Noon)), new Case<WithTotal>(new(3, 400.5m)),
        new Case<ModelWithGeneratedId>(new("a")), new Case<Pair>(new(1, "b")), new Case<Reading>(new(7, 0.1)),
        new Case<InitOnly>(new() { Name = "a", Age = 3 }),
        new Case<PublicFields>(new() { X = 1, Names = { "a", "b" }, Property = 2 }),
        new Case<PrivateSetter>(new PrivateSetter().Add(3)), new Case<PropertyOverPublicField>(new() { X = 3 }),
        new Case<Account>(new Account().Enter(5).Enter(6)),
        new Case<GetOnlyCollections>(new() { Numbers = { 1, 2 }, Counts = { ["a"] = 1 } }),
        new Case<Animal>(new Cat("Tom", 9)), new Case<SingleValueWrapper<Animal>>(new(new Dog("Rex"))),
        new Case<Ping>(new()),
        new Case<Tree>(new() { Name = "root", Children = { new Tree { Name = "leaf" } } }), new Case<Vehicle>(new(4)),
        new Case<SingleValueWrapper<Vehicle>>(new(new Vehicle(2))), new Case<(int, string)>((1, "b")),
        new Case<Tuple<int, string>>(new(1, "b")),
        new Case<(int, int, int, int, int, int, int, int, string)>((1, 2, 3, 4, 5, 6, 7, 8, "9")),
        new Case<SingleValueWrapper<(string Name, DateTime At)?>>(new(("a", Noon))),
        new Case<KeyValuePair<string, int>>(new("a", 1)), new Case<List<(int, int)>>([(1, 2), (3, 4)]),
        new Case<Vector3>(new(1, 2, 3)), new Case<int>(-1), new Case<long>(long.MinValue),
        new Case<ulong>(ulong.MaxValue), new Case<Int128>(Int128.MaxValue), new Case<UInt128>(UInt128.MaxValue),
        new Case<Half>((Half)0.1), new Case<float>(0.1f), new Case<double>(1e-300), new Case<decimal>(1.10m),
        new Case<bool>(true), new Case<char>('ä'), new Case<int?>(3), new Case<Side>(Side.Sell),
        new Case<UlongFlagsEnum>(UlongFlagsEnum.All), new Case<Guid>(Guid.NewGuid()),
        new Case<Uri>(new("http://localhost/a")),
        new Case<Version>(new(1, 2, 3)), new Case<DateTime>(Noon), new Case<DateTime>(new(2026, 3, 4, 5, 6, 7)),
        new Case<DateTime>(Noon.ToLocalTime()),
        new Case<DateTimeOffset>(new(2026, 3, 4, 5, 6, 7, TimeSpan.FromHours(9))),
        new Case<DateOnly>(new(2026, 3, 4)), new Case<TimeOnly>(new(5, 6)),
        new Case<TimeSpan>(TimeSpan.FromTicks(-1)), new Case<int[]>([1, 2]), new Case<int[][]>([[1], [2, 3]]),
        new Case<HashSet<string>>(["a"]), new Case<SortedSet<int>>([2, 1]), new Case<Queue<int>>(new([1, 2])),
        new Case<LinkedList<int>>(new([1, 2])), new Case<ObservableCollection<int>>([1, 2]),
        new Case<ImmutableArray<int>>([1, 2]), new Case<ImmutableList<string>>(["a"]),
        new Case<ConcurrentQueue<int>>(new([1, 2])),
        new Case<IReadOnlyList<SimpleRecordModel>>(new List<SimpleRecordModel> { new("a", 1, Side.Buy, Noon) }),
        new Case<IEnumerable<int>>(new List<int> { 1 }),
        new Case<Dictionary<string, SimpleRecordModel?>>(new() { ["a"] = null }),
        new Case<Dictionary<Side, int>>(new() { [Side.Sell] = 1 }),
        new Case<Dictionary<Guid, int>>(new() { [default] = 1 }),
        new Case<IReadOnlyDictionary<int, string>>(new Dictionary<int, string> { [1] = "a" }),
        new Case<ConcurrentDictionary<string, int>>(new() { ["a"] = 1 }),
        new Case<ImmutableSortedDictionary<string, int>>(ImmutableSortedDictionary<string, int>.Empty.Add("a", 1)),
        new Case<SingleValueWrapper<byte[]>>(new([1, 2])),
        new Case<SingleValueWrapper<ReadOnlyMemory<byte>>>(new(new byte[] { 1, 2 })),
        new Case<Memory<int>>(new int[] { 1, 2 }),
        new Case<SingleValueWrapper<JsonElement>>(new(JsonElement.Parse("[1.10]"))),
        new Case<JsonObject>(new() { ["a"] = 1 }),
        new Case<ModelWithExtensionData>(new() { More = new() { ["a"] = JsonElement.Parse("1") } }),
        new Case<ModelWithIgnoredMembers>(new() { Name = "a" }),
        new Case<FSharpList<int>>(ListModule.OfSeq([1, 2])),
        new Case<SingleValueWrapper<FSharpOption<int>>>(new(new(3))),
        new Case<SingleValueWrapper<FSharpOption<Vehicle>>>(new(new(new(4)))),
        new Case<FSharpMap<string, int>>(new([Tuple.Create("a", 1)])), new Case<FSharpRef<int>>(new(3)));

    public static TheoryData<Case, string> Refused => new()
    {
        { new Case<MismatchedConstructorParameterModel>(new(1)), "'value'" },
        { new Case<TwoConstructors>(new(1)), "[JsonConstructor]" },
        { new Case<Shape>(new Circle("a", 1)), "[JsonDerivedType]" },
        { new Case<SingleValueWrapper<Shape>>(new(new Circle("a", 1))), ".Value is declared as Shape" },
        { new Case<Vehicle>(new Truck(6, 40)), "Truck.Load" },
        { new Case<List<Vehicle>>([new Truck(6, 40)]), "Truck.Load" },
        { new Case<NamedList>(new() { Name = "a" }), "NamedList.Name" },
        { new Case<SingleValueWrapper<BigInteger>>(new(5)), ".Value has the type BigInteger" },
        { new Case<Stack<int>>(new([1, 2])), "in reverse order" },
        { new Case<SingleValueWrapper<ImmutableStack<int>>>(new([1, 2])), "in reverse order" },
        { new Case<int[,]>(new int[1, 1]), "Int32[,]" },
        { new Case<ReadOnlyCollection<int>>(new([1])), "cannot be read back" },
        { new Case<NameValueCollection>(new() { ["a"] = "b" }), "cannot be read back" },
        { new Case<Dictionary<Pair, int>>(new() { [new Pair(1, "a")] = 1 }), "keys of the type Pair" },
        { new Case<SingleValueWrapper<Stream>>(new(new MemoryStream())), ".Value has the type Stream" },
        { new Case<SingleValueWrapper<Action>>(new(() => { })), ".Value has the type Action" },
        { new Case<SingleValueWrapper<Type>>(new(typeof(int))), ".Value has the type Type" },
        { new Case<SingleValueWrapper<StringBuilder>>(new(new("a"))), ".Value has the type StringBuilder" },
        { new Case<SingleValueWrapper<Akka.Actor.IActorRef>>(new(Akka.Actor.ActorRefs.Nobody)),
            ".Value has the type IActorRef" },
        { new Case<SingleValueWrapper<Exception>>(new(new InvalidOperationException("a"))),
            ".Value has the type Exception" },
        { new Case<CultureInfo>(CultureInfo.InvariantCulture), "CultureInfo" },
        { new Case<System.Drawing.Color>(System.Drawing.Color.Red), "has the type Color" },
        { new Case<System.Net.IPAddress>(System.Net.IPAddress.Loopback), "IPAddress" },
        { new Case<FSharpResult<int, string>>(FSharpResult<int, string>.NewOk(1)), "F#" },
        { new Case<SingleValueWrapper<double>>(new(double.NaN)), "JsonNumberHandling" },
        { new Case<SingleValueWrapper<string>>(new("\uD800")), "surrogate" },
        { new Case<Tree>(Cyclic()), "cycle" },
    };

    [Theory]
    [MemberData(nameof(Supported))]
    public void Supported_value_round_trips(Case value) => Assert.Equal(value.Show(), value.RoundTrip());

    [Theory]
    [MemberData(nameof(Refused))]
    public void Value_that_would_lose_data_is_rejected_naming_the_cause(Case value, string named) =>
        Assert.Contains(named, Assert.ThrowsAny<Exception>(() => value.RoundTrip()).Message, StringComparison.Ordinal);

    /// <summary>Nodes of earlier releases use the defaults of System.Text.Json.</summary>
    [Theory]
    [MemberData(nameof(Supported))]
    public void Value_that_round_trips_with_default_options_serializes_to_the_same_bytes(Case value)
    {
        var former = value.RoundTripWithDefaults();
        if (former.Arrived == value.Show()) Assert.Equal(former.Bytes, value.Encode());
        value.DecodeWithDefaults();
    }

    [Fact]
    public void Value_round_trips_with_custom_serializer_options()
    {
        var options = new JsonSerializerOptions { Converters = { new JsonStringEnumConverter() } };
        var codec = FloodCodec.Json<(Side, PrivateSetter)>(options);
        var bytes = new ArrayBufferWriter<byte>();
        codec.Encode((Side.Sell, new PrivateSetter().Add(3)), bytes);
        Assert.Equal("""{"Item1":"Sell","Item2":{"Count":3}}""", Encoding.UTF8.GetString(bytes.WrittenSpan));
        Assert.Equal(3, codec.Decode(bytes.WrittenMemory).Item2.Count);
    }

    [Fact]
    public void Source_generated_context_that_omits_a_member_is_rejected_naming_the_member()
    {
        Assert.NotNull(FloodCodec.Json(ValueJson.Default.WithTotal));
        Assert.Contains("Count has no", RejectionMessage(() => FloodCodec.Json(ValueJson.Default.PrivateSetter)),
            StringComparison.Ordinal);
        Assert.Contains("X is a field", RejectionMessage(() => FloodCodec.Json(ValueJson.Default.PublicFields)),
            StringComparison.Ordinal);
        static string RejectionMessage(Action make) => Assert.Throws<NotSupportedException>(make).Message;
    }

    private static Tree Cyclic()
    {
        var tree = new Tree();
        tree.Parent = tree;
        return tree;
    }

    public abstract record Case
    {
        public abstract string Show();

        public abstract string Encode();

        /// <summary>Encodes and decodes the value, and formats the result like <see cref="Show"/>.</summary>
        public abstract string RoundTrip();

        /// <summary>Returns the bytes and the round-tripped value with the defaults of System.Text.Json.</summary>
        public abstract (string Bytes, string? Arrived) RoundTripWithDefaults();

        /// <summary>Decodes the value as a node of an earlier release would.</summary>
        public abstract void DecodeWithDefaults();
    }

    public sealed record Case<T>(T Value) : Case
    {
        public override string Show() => Shown(Value);

        public override string Encode()
        {
            var bytes = new ArrayBufferWriter<byte>();
            FloodCodec.Json<T>().Encode(Value, bytes);
            return Encoding.UTF8.GetString(bytes.WrittenSpan);
        }

        public override string RoundTrip() => Shown(FloodCodec.Json<T>().Decode(Encoding.UTF8.GetBytes(Encode())));

        public override (string Bytes, string? Arrived) RoundTripWithDefaults()
        {
            var bytes = JsonSerializer.Serialize(Value);
            return (bytes, Shown(JsonSerializer.Deserialize<T>(bytes)));
        }

        public override void DecodeWithDefaults() => Assert.NotNull(JsonSerializer.Deserialize<T>(Encode()));

        public override string ToString() => typeof(T).ToString();

        /// <summary>
        /// Formats the value's full state: the elements of a collection, or all fields of any other type.
        /// </summary>
        private static string Shown(object? value) => value switch
        {
            null => "null",
            string or Uri or Version or JsonElement or JsonNode => value.ToString()!,
            DateTime time => $"{time:O} {time.Kind}",
            bool or char or Enum => value.ToString()!,
            IFormattable when value is ISpanFormattable =>
                string.Create(CultureInfo.InvariantCulture, $"{value}"),
            Ping => "Ping",
            ReadOnlyMemory<byte> memory => Shown(memory.ToArray()),
            Memory<int> memory => Shown(memory.ToArray()),
            IDictionary map => $"{{{string.Join(", ", map.Keys.Cast<object>().Select(k => $"{k}: {Shown(map[k])}"))}}}",
            IEnumerable list => $"[{string.Join(", ", list.Cast<object?>().Select(Shown))}]",
            _ => $"{value.GetType().Name}({string.Join(", ", FieldsOf(value).Select(Shown))})",
        };

        private static IEnumerable<object?> FieldsOf(object value)
        {
            const BindingFlags flags =
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
            for (var type = value.GetType(); type is not null; type = type.BaseType)
                foreach (var field in type.GetFields(flags)) yield return field.GetValue(value);
        }
    }
}
