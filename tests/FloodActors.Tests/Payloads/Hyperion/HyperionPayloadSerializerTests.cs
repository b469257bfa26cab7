using System.Collections.Immutable;
using System.Text;
using FloodActors.Payloads;
using FloodActors.Wire;
using Hyperion;

namespace FloodActors.Tests.Payloads;

public class HyperionPayloadSerializerTests
{
    private const int Limit = 4 * 1024 * 1024;
    private const int Depth = 64;

    private static readonly Type[] Listed =
    [
        typeof(Order), typeof(SampleOrderLine), typeof(ModelWithManyCollections), typeof(Coordinate), typeof(Circle),
        typeof(Drawing),
        typeof(LinkedListModel), typeof(SelfReferencingModel),
        typeof(ModelWithObjectMember), typeof(List<SampleOrderLine>), typeof(List<object>),
    ];

    private static readonly HyperionPayloadSerializer Objects = new(Listed, Depth);
    private static readonly PermittedTypes Permitted = new(Listed);

    [Fact]
    public void Record_with_every_permitted_member_type_round_trips()
    {
        var order = SamplePayloadObjects.Order();
        var back = Assert.IsType<Order>(RoundTrip(order));
        Assert.Equal(
            order with
            {
                Weights = back.Weights,
                Photo = back.Photo,
                Notes = back.Notes,
                Lines = back.Lines,
                Tags = back.Tags,
                ByName = back.ByName,
                Numbers = back.Numbers,
                Shown = back.Shown,
                Labels = back.Labels,
            },
            back);
        Assert.Equivalent(order, back, strict: true);
        Assert.Equal(
            order.ByName.OrderBy(pair => pair.Key, StringComparer.Ordinal),
            back.ByName.OrderBy(pair => pair.Key, StringComparer.Ordinal));
    }

    [Fact]
    public void Mutable_and_immutable_collections_round_trip_in_order()
    {
        var given = SamplePayloadObjects.Mutable();
        var back = Assert.IsType<ModelWithManyCollections>(RoundTrip(given));
        Assert.Equal(given.Numbers, back.Numbers);
        Assert.Equal(given.Lines, back.Lines);
        Assert.Equal(given.Words, back.Words);
        Assert.Equal(given.Sorted, back.Sorted);
        Assert.Equal(given.Ordered, back.Ordered);
        Assert.Equal(given.Waiting, back.Waiting);
        Assert.Equal(given.Stack, back.Stack);
        Assert.Equal(given.Queue, back.Queue);
        Assert.Equal(given.Sizes, back.Sizes);
        Assert.Equal(given.Set, back.Set);
        Assert.Equal(given.Rows, back.Rows);
        Assert.Equal(given.Holes, back.Holes);
        Assert.Equal(given.Flags, back.Flags);
        Assert.Equal(given.Place, back.Place);
        Assert.Equal(given.Places, back.Places);
    }

    [Fact]
    public void Members_declared_as_a_base_type_round_trip_allowlisted_subtypes_and_primitives()
    {
        var back = Assert.IsType<Drawing>(RoundTrip(new Drawing([new Circle(2)], 42)));
        Assert.Equal(new Circle(2), Assert.Single(back.Shapes));
        Assert.Equal(42, back.Any);
    }

    [Fact]
    public void Allowlisted_collections_primitives_and_primitive_arrays_round_trip_as_top_level_values()
    {
        object[] primitives = [
            true, (byte)1, (sbyte)-1, (short)1, 1, 2L, 1u, 1ul, (ushort)1, 1.5f, 1.5, 1.5m, 'x', "x", Guid.NewGuid(),
            DateTime.UnixEpoch, DateTimeOffset.UnixEpoch];
        foreach (var primitive in primitives)
            Assert.Equal(primitive, RoundTrip(primitive));
        string?[] texts = ["a", null];
        Assert.Equal(texts, Assert.IsType<string?[]>(RoundTrip(texts)));
        Assert.Equal([new SampleOrderLine("a", 1, 2m)], Assert.IsType<List<SampleOrderLine>>(
            RoundTrip(new List<SampleOrderLine> { new("a", 1, 2m) })));
        Assert.Equal([1, 2], Assert.IsType<int[]>(RoundTrip(new[] { 1, 2 })));
        Assert.Equal("text", RoundTrip("text"));
        Assert.Equal(new string('x', 300), RoundTrip(new string('x', 300)));
        Assert.Equal([1, 2], Assert.IsType<byte[]>(RoundTrip(new byte[] { 1, 2 })));
    }

    [Fact]
    public void Type_missing_from_the_allowlist_is_rejected_at_any_depth_naming_the_setting_and_type()
    {
        var outermost = Refused(new Unlisted(1), RejectReason.TypeNotAllowed);
        var inside = Refused(new ModelWithObjectMember(new List<object> { new ModelWithObjectMember(new Unlisted(1)) }),
            RejectReason.TypeNotAllowed);
        var subtype = Refused(new Drawing([new Square(1)], null), RejectReason.TypeNotAllowed);
        Assert.Contains(
            "\"System.Collections.Generic.List`1[[FloodActors.Tests.Payloads.Unlisted, FloodActors.Tests]], "
            + "System.Private.CoreLib\"",
            Refused(new List<Unlisted>(), RejectReason.TypeNotAllowed),
            StringComparison.Ordinal);
        foreach (var message in new[] { outermost, inside })
        {
            Assert.Contains("flood.hyperion.types", message, StringComparison.Ordinal);
            Assert.Contains(
                "FloodActors.Tests.Payloads.Unlisted, FloodActors.Tests", message, StringComparison.Ordinal);
        }

        Assert.Contains("FloodActors.Tests.Payloads.Square", subtype, StringComparison.Ordinal);
        Refused(new ModelWithObjectMember(new Action(() => { })), RejectReason.TypeNotAllowed);
        Refused(new ModelWithObjectMember(new int[2, 2]), RejectReason.TypeNotAllowed);
        Refused(new ModelWithObjectMember(new InvalidOperationException()), RejectReason.TypeNotAllowed);
        Refused(new ModelWithObjectMember(typeof(int)), RejectReason.NotSerializable);
        Refused(new ModelWithObjectMember(new object()), RejectReason.NotSerializable);
    }

    [Fact]
    public void Type_missing_from_the_receivers_allowlist_is_undecodable()
    {
        var elsewhere = new HyperionPayloadSerializer(
            [typeof(Unlisted), typeof(ModelWithObjectMember), typeof(List<Unlisted>)], Depth);
        foreach (object value in new object[]
        {
            new Unlisted(1), new ModelWithObjectMember(new Unlisted(2)), new List<Unlisted> { new(3) },
        })
        {
            Assert.True(elsewhere.TryEncode(value, Limit, out var body, out _));
            Assert.Equivalent(value, elsewhere.Decode(body));
            var exception = Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body));
            Assert.Contains("flood.hyperion.types", exception.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Types_permitted_only_as_members_are_rejected_as_top_level_values()
    {
        Refused(new ValueTuple<int, string>(1, "a"), RejectReason.TypeNotAllowed);
        Refused(Priority.High, RejectReason.TypeNotAllowed);
        var elsewhere = new HyperionPayloadSerializer([typeof(Priority)], Depth);
        Assert.True(elsewhere.TryEncode(Priority.High, Limit, out var body, out _));
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body));
    }

    [Fact]
    public void Cyclic_object_is_rejected_without_a_stack_overflow()
    {
        var loop = new SelfReferencingModel();
        loop.Self = loop;
        Assert.Contains("refers to itself", Refused(loop, RejectReason.NotSerializable), StringComparison.Ordinal);
        var list = new List<object>();
        list.Add(list);
        Refused(list, RejectReason.NotSerializable);
    }

    [Fact]
    public void Serializer_that_keeps_writing_far_beyond_the_size_limit_is_stopped_with_an_exception()
    {
        using var stream = new FloodActors.Payloads.BoundedWriteStream(1000);
        var piece = new byte[1 << 20];
        void WriteOn()
        {
            for (var i = 0; i < 1000; i++) stream.Write(piece);
        }

        Assert.Throws<FloodActors.Payloads.RunawaySerializationException>(WriteOn);
        Assert.InRange(stream.Count, 1000, 1000 + FloodActors.Payloads.BoundedWriteStream.MaxExcessBytes + (1 << 20));
        Assert.True(stream.Written.Length <= 1000);
    }

    [Fact]
    public void Nesting_beyond_the_limit_is_rejected_with_the_name_of_the_setting()
    {
        static LinkedListModel Make(int levels) =>
            levels == 1 ? new LinkedListModel(1, null) : new LinkedListModel(levels, Make(levels - 1));
        Assert.Equal(Make(Depth), RoundTrip(Make(Depth)));
        Assert.Contains(
            "flood.hyperion.max-depth", Refused(Make(Depth + 1), RejectReason.NotSerializable),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Extreme_nesting_from_a_peer_is_undecodable_without_a_stack_overflow()
    {
        var header = Header(typeof(LinkedListModel));
        var bytes = new List<byte>(Body(header, typeof(LinkedListModel)));
        for (var i = 0; i < 1_000_000; i++)
            bytes.AddRange([254, 0, 0]);
        Assert.Contains("flood.hyperion.max-depth", Undecodable(bytes.ToArray()), StringComparison.Ordinal);

        var lists = new List<byte>(Body(Header(typeof(List<object>)))) { 1, 0, 0, 0 };
        for (var i = 0; i < 500_000; i++)
            lists.AddRange([254, 0, 0, 1, 0, 0, 0]);
        Assert.Contains("flood.hyperion.max-depth", Undecodable(lists.ToArray()), StringComparison.Ordinal);
    }

    [Fact]
    public void String_with_a_lone_surrogate_is_rejected_instead_of_altered()
    {
        Assert.Contains(
            "lone surrogate", Refused(new SampleOrderLine("a\ud800", 1, 1), RejectReason.NotSerializable),
            StringComparison.Ordinal);
        Refused(new ModelWithManyCollections { Lines = { ["\udc00"] = new SampleOrderLine("", 1, 1) } },
            RejectReason.NotSerializable);
        Assert.Equal(new SampleOrderLine("\uFFFD", 1, 1), RoundTrip(new SampleOrderLine("\uFFFD", 1, 1)));
    }

    public static TheoryData<string, byte[]> Bombs()
    {
        byte[] most = [0xFF, 0xFF, 0xFF, 0x7F];
        byte[] gigabyte = [0, 0, 0, 0x40];
        byte[] negative = [0xFF, 0xFF, 0xFF, 0xFF];
        var data = new TheoryData<string, byte[]>();
        foreach (var claim in new[] { most, gigabyte, negative })
        {
            data.Add("a byte array", Body([9, .. claim]));
            data.Add("a string", Body([7, 255, .. claim]));
            data.Add("an int array", Body([252, 8, .. claim]));
            data.Add("a decimal array", Body([252, 14, .. claim]));
            data.Add("a string array", Body([252, 7, .. claim]));
            data.Add("an array of arrays", Body([252, 252, .. claim]));
            data.Add("a type's name", Body([255, .. claim]));
            data.Add("a versioned type's name", Body([251, .. claim]));
            data.Add("a type", Body([16, 255, .. claim]));
            foreach (var type in new[] { typeof(List<SampleOrderLine>), typeof(List<object>) })
                data.Add(type.ToString(), Body([.. Header(type), .. claim]));
            foreach (var type in new[]
            {
                typeof(SampleOrderLine[]), typeof(Coordinate[]), typeof(ImmutableArray<SampleOrderLine>),
                typeof(ImmutableList<string>),
                typeof(ImmutableStack<int>), typeof(Queue<string>),
                typeof(ImmutableHashSet<int>), typeof(Dictionary<string, SampleOrderLine>),
                typeof(SortedDictionary<int, string>),
                typeof(ImmutableDictionary<string, SampleOrderLine>), typeof(int[,]),
            })
                data.Add(
                    $"{type} in an object",
                    Body(
                        [.. Header(typeof(ModelWithObjectMember)), .. Header(type), .. claim],
                        typeof(ModelWithObjectMember)));
            data.Add(
                "a list in a list",
                Body([.. Header(typeof(List<object>)), 2, 0, 0, 0, 254, 0, 0, .. claim, 0, 0, 0, 0]));
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Bombs))]
    public void Small_payload_that_claims_gigabytes_allocates_little(string what, byte[] bytes)
    {
        Assert.NotEmpty(what);
        Assert.DoesNotContain("its preamble", Undecodable(bytes), StringComparison.Ordinal);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(bytes));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 * 1024);
    }

    [Fact]
    public void Decoding_allocates_at_most_a_small_multiple_of_the_payload()
    {
        const int count = 100_000;
        object[] costly =
        [
            new ModelWithManyCollections { Holes = new int?[count] },
            new ModelWithManyCollections { Numbers = [.. Enumerable.Range(0, count)] },
            new ModelWithManyCollections { Rows = [.. Enumerable.Range(0, count).Select(_ => Array.Empty<int>())] },
            new ModelWithManyCollections
            {
                Lines = Enumerable.Range(0, count).ToDictionary(i => $"{i}", i => (SampleOrderLine)null!)
            },
            new Drawing(ImmutableList.CreateRange(new Shape[count]), null),
            new List<object>(Enumerable.Repeat<object>(null!, count)),
        ];
        foreach (var value in costly)
        {
            Assert.True(Objects.TryEncode(value, Limit, out var body, out var why), why?.Message);
            Objects.Decode(body);
            var before = GC.GetAllocatedBytesForCurrentThread();
            Objects.Decode(body);
            var times = (double)(GC.GetAllocatedBytesForCurrentThread() - before) / body.Length;
            Assert.True(times < 100, $"{value.GetType()}: {times:0.0} bytes allocated for each received");
        }
    }

    [Fact]
    public void Padded_or_truncated_payload_is_undecodable()
    {
        Assert.True(Objects.TryEncode(new SampleOrderLine("a", 1, 1), Limit, out var body, out _));
        Assert.Throws<UndecodablePayloadException>(() =>
            Objects.Decode(new byte[body.Length + 1].Concat(body).ToArray()));
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body.Append((byte)0).ToArray()));
        for (var length = 0; length < body.Length; length++)
            Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body.AsMemory(0, length)));
    }

    [Theory]
    [InlineData(typeof(IDisposable), "concrete types")]
    [InlineData(typeof(Shape), "concrete types")]
    [InlineData(typeof(object), "concrete types")]
    [InlineData(typeof(List<>), "open generic")]
    [InlineData(typeof(Action), "code")]
    [InlineData(typeof(Type), "concrete types")]
    [InlineData(typeof(Exception), "exception")]
    [InlineData(typeof(LinkedList<int>), "unsupported collection type")]
    [InlineData(typeof(int[,]), "cannot be serialized")]
    public void Unsupported_type_in_the_allowlist_fails_at_startup_naming_the_setting_type_and_reason(
        Type type, string reason)
    {
        var message = Assert.Throws<ArgumentException>(() => new HyperionPayloadSerializer([type], Depth)).Message;
        Assert.StartsWith("flood.hyperion.types: " + PermittedTypes.NameOf(type), message, StringComparison.Ordinal);
        Assert.Contains(reason, message, StringComparison.Ordinal);
    }

    [Fact]
    public void Encoding_and_decoding_are_thread_safe_from_first_use()
    {
        var fresh = new HyperionPayloadSerializer(Listed, Depth);
        Parallel.For(0, 2000, new ParallelOptions { MaxDegreeOfParallelism = 8 }, i =>
        {
            object value = (i % 3) switch
            {
                0 => SamplePayloadObjects.Order(),
                1 => new LinkedListModel(i, new LinkedListModel(i + 1, null)),
                _ => new Drawing([new Circle(i)], $"{i}"),
            };
            Assert.True(fresh.TryEncode(value, Limit, out var body, out var why), why?.Message);
            Assert.True(fresh.TryEncode(fresh.Decode(body), Limit, out var again, out _));
            Assert.Equal(value is Order ? body.Length : 0, value is Order ? again.Length : 0);
            if (value is not Order)
                Assert.Equal(body, again);
        });
    }

    /// <summary>
    /// Builds a message body: the header with the signatures of the named types, then Hyperion's bytes.
    /// </summary>
    private static byte[] Body(byte[] value, params Type[] named)
        => TypeSignaturePreamble.Compose(
            [.. named.Select(type => Permitted.Shapes.Single(shape => shape.Type == type))], value);

    private static string Undecodable(byte[] body) =>
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body)).Message;

    internal static byte[] Header(Type type)
    {
        var stream = new MemoryStream();
        var serializer = new Serializer();
        serializer.GetSerializerByType(type).WriteManifest(stream, serializer.GetSerializerSession());
        return stream.ToArray();
    }

    private static object RoundTrip(object value)
    {
        Assert.True(Objects.TryEncode(value, Limit, out var body, out var why), why?.Message);
        return Objects.Decode(body);
    }

    private static string Refused(object value, RejectReason reason)
    {
        Assert.False(Objects.TryEncode(value, Limit, out _, out var why));
        Assert.Equal(reason, why!.Reason);
        return why.Message;
    }
}
