using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Akka.Actor;
using FloodActors;
using FloodActors.Tests;
using FloodActors.Tests.Actors;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using MessagePack;

// Not in a namespace of the library: the code of the guide must compile where its readers write it.
namespace Guides;

[MessagePackObject]
public sealed record Price([property: Key(0)] string Symbol, [property: Key(1)] decimal Rate);

[JsonSerializable(typeof(Price))]
internal sealed partial class AppJson : JsonSerializerContext;

public sealed record Order(string Customer, int Lots, string Desk = "main");    // Desk is new

public sealed record Quote(string Symbol, string Desk);

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Quote))]
internal sealed partial class StrictJson : JsonSerializerContext;

public sealed class MessagePackCodec<T> : IFloodCodec<T>
{
    public string Name => "msgpack";
    public void Encode(T value, IBufferWriter<byte> into) => MessagePackSerializer.Serialize(into, value, Options);
    public T Decode(ReadOnlyMemory<byte> body) => MessagePackSerializer.Deserialize<T>(body, Options);

    // Peers choose the bytes.
    private static readonly MessagePackSerializerOptions Options =
        MessagePackSerializerOptions.Standard.WithSecurity(MessagePackSecurity.UntrustedData);
}

public sealed class ProtobufCodec<T>(MessageParser<T> parser) : IFloodCodec<T> where T : IMessage<T>
{
    public string Name => "protobuf";
    public void Encode(T value, IBufferWriter<byte> into) => value.WriteTo(into);
    public T Decode(ReadOnlyMemory<byte> body) => parser.ParseFrom(new ReadOnlySequence<byte>(body));
}

/// <summary>
/// The code samples of the page on serialization, and of the topic API as an application calls it. The last test checks
/// that every code block of that page appears in this file.
/// </summary>
public sealed partial class TopicGuideTests
{
    [Fact]
    public Task MessagePack_values_are_delivered_to_another_node() => AssertDelivered(
        new MessagePackCodec<Price>(), [new Price("EUR/USD", 1.09m), new Price("", decimal.MaxValue)]);

    [Fact]
    public Task Protobuf_values_are_delivered_to_another_node() => AssertDelivered(
        new ProtobufCodec<Struct>(Struct.Parser),
        [
            new Struct(),
            new Struct
            {
                Fields =
                {
                    ["symbol"] = Value.ForString("EUR/USD"),
                    ["rates"] = Value.ForList(Value.ForNumber(1.09), Value.ForNull()),
                },
            },
        ]);

    [Fact]
    public async Task Codec_mismatch_and_unreadable_bytes_are_reported_as_undecodable()
    {
        await using var writer = TestNode.Start("writer");
        await using var reader = TestNode.Start("reader");
        Assert.IsType<Connected>(await reader.Flood.ConnectAsync(writer.Address));
        var errors = new ConcurrentQueue<(string Reader, string Reason)>();
        await Read("protobuf", new ProtobufCodec<Struct>(Struct.Parser));
        await Read("msgpack", new MessagePackCodec<Price>());
        var msgpack = writer.Flood.Topic("prices", new MessagePackCodec<Price>());
        var protobuf = writer.Flood.Topic("prices", new ProtobufCodec<Struct>(Struct.Parser));

        Assert.IsType<Appended>(await msgpack.AppendAsync(new Price("EUR/USD", 1.09m)));
        await WaitForErrors(("protobuf", Mismatch("msgpack", "protobuf")));
        Assert.IsType<Appended>(await protobuf.AppendAsync(new Struct()));
        await WaitForErrors(("msgpack", Mismatch("protobuf", "msgpack")));

        // Payloads that are invalid for the codec that they declare.
        Assert.IsType<Appended>(
            await writer.Flood.Topic("prices", new RawBytesCodecWithFakeName("msgpack")).AppendAsync([0xc1]));
        Assert.IsType<Appended>(
            await writer.Flood.Topic("prices", new RawBytesCodecWithFakeName("protobuf")).AppendAsync([0xff]));
        await WaitForErrors(
            ("msgpack", "The codec 'msgpack' cannot read it as Guides.Price: "),
            ("protobuf", "The codec 'protobuf' cannot read it as Google.Protobuf.WellKnownTypes.Struct: "));

        Task Read<T>(string name, IFloodCodec<T> codec) => reader.Flood.Topic("prices", codec).OnEachAsync(
            _ => { }, new() { OnUndecodable = refused => errors.Enqueue((name, refused.Reason)) });

        Task WaitForErrors(params (string Reader, string Reason)[] expected) => Eventually.Holds(
            () => expected.All(error => errors.Any(reported =>
                reported.Reader == error.Reader && reported.Reason.StartsWith(error.Reason, StringComparison.Ordinal))),
            $"the subscribers have reported {string.Join("; ", expected)}");

        static string Mismatch(string written, string read) =>
            $"writer encoded it with the codec '{written}', and this subscriber of 'prices' reads '{read}'.";
    }

    [Fact]
    public async Task Validator_sample_sets_the_limits()
    {
        using var system = ActorSystem.Create("flood", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        Limit(system);
        Assert.IsType<FloodLimits>(Flood.Get(system).Settings.Validator);
        await system.Terminate();
    }

    [Fact]
    public async Task Member_missing_from_old_JSON_gets_its_default_unless_it_is_required()
    {
        await using var node = TestNode.Start("node");
        var (orders, quotes) = (new ConcurrentQueue<Order>(), new ConcurrentQueue<object>());
        await node.Flood.Topic("orders", FloodCodec.Json<Order>()).OnEachAsync(m => orders.Enqueue(m.Value));
        await node.Flood.Topic("quotes", StrictJson.Default.Quote)
            .OnEachAsync(m => quotes.Enqueue(m.Value), new() { OnUndecodable = quotes.Enqueue });

        await node.Flood.Topic("orders", FloodCodec.Json<OldOrder>()).AppendAsync(new OldOrder("Ada", 3)).OrThrow();
        await node.Flood.Topic("quotes", FloodCodec.Json<OldQuote>()).AppendAsync(new OldQuote("EUR/USD")).OrThrow();

        await Eventually.Holds(() => orders.Count + quotes.Count == 2, "both subscribers have been notified");
        Assert.Equal(new Order("Ada", 3, "main"), Assert.Single(orders));
        Assert.Contains("desk", Assert.IsType<MessageUndecodable>(Assert.Single(quotes)).Reason,
            StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void AllowObjects_sample_adds_the_listed_types() =>
        Assert.Equal(2, Allow(new FloodSettings()).HyperionTypes.Count);

    [Theory]
    [InlineData("reference/serialization.md")]
    public void Every_code_block_of_the_guide_appears_in_this_file(string path)
    {
        var source = CollapseWhitespace(File.ReadAllText(Repository.ThisFile()));
        var page = File.ReadAllText(Repository.PathOf($"docs/{path}"));
        var blocks = CodeBlock().Matches(page).Select(match => match.Groups[1].Value).ToList();
        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.Contains(CollapseWhitespace(block), source, StringComparison.Ordinal));
    }

    private static FloodSettings Allow(FloodSettings settings) =>
        settings.AllowObjects(types => types.Add<Price>().Add<List<Price>>());

    private static void Limit(ActorSystem system)
    {
        Flood.Start(system, configure: settings => settings with
        {
            Validator = new FloodLimits
            {
                MaxSize = 16_384,
                PerOriginAndSecond = 100,
                Topics = { ["config"] = new TopicLimits { Origins = ["control"] } },
            },
        });
    }

    /// <summary>Checks that values reach a subscriber on another node, both as messages and as a keyed value.</summary>
    private static async Task AssertDelivered<T>(IFloodCodec<T> codec, IReadOnlyList<T> values)
        where T : class
    {
        await using var writer = TestNode.Start("writer");
        await using var reader = TestNode.Start("reader");
        Assert.IsType<Connected>(await reader.Flood.ConnectAsync(writer.Address));
        var got = new ConcurrentQueue<object>();
        var topic = reader.Flood.Topic("prices", codec);
        await topic.OnEachAsync(message => got.Enqueue(message.Value), new() { OnUndecodable = got.Enqueue });
        foreach (var value in values)
            Assert.IsType<Appended>(await writer.Flood.Topic("prices", codec).AppendAsync(value));
        await Eventually.Holds(() => got.Count >= values.Count, "all values have arrived");
        Assert.Equal(values, got);

        Assert.IsType<Appended>(await writer.Flood.Topic("prices", codec).AppendAsync(values[^1], key: "last"));
        await Eventually.HoldsAsync(
            async () => await topic.KeyedMessageAsync("last") is not null, "the keyed value has arrived");
        Assert.Equal(values[^1], (await topic.ReadMapAsync())["last"]);
        Assert.Equal(codec.Name, (await topic.KeyedMessageAsync("last"))!.Codec);
    }

    private static string CollapseWhitespace(string code) => Whitespace().Replace(code, " ").Trim();

    [GeneratedRegex(@"```csharp\r?\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();

    private sealed record OldOrder(string Customer, int Lots);

    private sealed record OldQuote(string Symbol);

    private sealed class RawBytesCodecWithFakeName(string name) : IFloodCodec<byte[]>
    {
        public string Name => name;

        public void Encode(byte[] value, IBufferWriter<byte> into) => into.Write(value);

        public byte[] Decode(ReadOnlyMemory<byte> body) => body.ToArray();
    }
}
