using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

/// <summary>JSON codecs read member names without regard to case, unless case is significant for the type.</summary>
public sealed class JsonCaseTests
{
    [Fact]
    public void JSON_codec_reads_camel_case_names_but_writes_names_as_declared()
    {
        var price = new Price("x", 17);
        var posted = JsonSerializer.SerializeToUtf8Bytes(price, JsonSerializerOptions.Web);
        IFloodCodec<Price>[] codecs =
        [
            FloodCodec.Json<Price>(), FloodCodec.Json<Price>(new JsonSerializerOptions()),
            FloodCodec.Json(PriceJson.Default.Price),
        ];
        Assert.All(codecs, codec => Assert.Equal(price, codec.Decode(posted)));
        Assert.All(codecs, codec => Assert.Equal("""{"Symbol":"x","Rate":17}""", Encode(codec, price)));
    }

    [Theory]
    [InlineData("""{"p":101.5,"P":-2.25}""")]
    [InlineData("""{"P":-2.25,"p":101.5}""")]
    [InlineData("""{"P":"of another type","p":101.5,"\u0050":{"p":1}}""")]
    public void Exact_name_wins_over_a_name_in_another_case(string json)
    {
        IFloodCodec<Tick>[] codecs =
        [
            FloodCodec.Json<Tick>(), FloodCodec.Json<Tick>(JsonSerializerOptions.Web),
            FloodCodec.Json(TickJson.Default.Tick),
        ];
        Assert.All(codecs, codec => Assert.Equal(101.5, codec.Decode(Encoding.UTF8.GetBytes(json)).Price));
        var nested = FloodCodec.Json<Dictionary<string, Tick[]>>()
            .Decode(Encoding.UTF8.GetBytes($$"""{"P":[{{json}}],"p":[{"P":3}]}"""));
        Assert.Equal((101.5, 3), (nested["P"][0].Price, nested["p"][0].Price));
    }

    [Fact]
    public void Explicit_case_sensitivity_is_honoured()
    {
        var options = FloodCodec.Json<Tick>(CaseSensitiveTickJson.Default.Options);
        Assert.Equal(new Tick("BTC", 0), options.Decode("""{"s":"BTC","P":-2.25}"""u8.ToArray()));
        var context = FloodCodec.Json(CaseSensitiveTickJson.Default.Tick);
        Assert.Equal(new Tick(null, 0), context.Decode("""{"S":"BTC","P":-2.25}"""u8.ToArray()));
    }

    [Theory]
    [InlineData("""{"s":"BTC","P":-2.25}""", 0), InlineData("""{"P":-2.25,"s":"BTC"}""", 0)]
    [InlineData("""{"S":"BTC","P":-2.25}""", -2.25), InlineData("""{"s":"BTC","P":1,"p":2}""", 2)]
    public void Given_options_require_the_case_of_a_declared_name_beside_an_exact_name(string json, double price)
    {
        var codec = FloodCodec.Json<Tick[]>(new JsonSerializerOptions { PropertyNameCaseInsensitive = false });
        // Each read that fails a fast path makes the next read take another.
        for (var i = 0; i < 4; i++)
            Assert.Equal([new Tick("BTC", price)], codec.Decode(Encoding.UTF8.GetBytes($"[{json}]")));
        var scan = ((JsonCodec<Tick[]>)codec).Reader.Scan(Encoding.UTF8.GetBytes($"[{json}]"));
        Assert.Equal(price == 0, scan.Mismatch is not null);
    }

    [Fact]
    public void Case_sensitive_codec_reads_no_name_in_another_case_even_if_none_matches()
    {
        var options = new JsonSerializerOptions();
        var json = """{"symbol":"x","rate":17}"""u8.ToArray();
        Assert.Equal(new Price("x", 17), FloodCodec.Json<Price>(options).Decode(json));
        Assert.Equal(new Price(null!, 0), FloodCodec.CaseSensitiveJson<Price>(options).Decode(json));
        Assert.Equal(new Price(null!, 0), FloodCodec.CaseSensitiveJson<Price>().Decode(json));
        Assert.Throws<ArgumentException>(() => FloodCodec.CaseSensitiveJson<Price>(JsonSerializerOptions.Web));
    }

    [Fact]
    public void Given_options_read_camel_case_JSON_of_a_type_with_a_renamed_member()
    {
        var codec = FloodCodec.Json<PartlyRenamed>(new JsonSerializerOptions());
        var posted = JsonSerializer.SerializeToUtf8Bytes(new PartlyRenamed(1, 2, 3), JsonSerializerOptions.Web);
        Assert.Equal(new PartlyRenamed(1, 2, 3), codec.Decode(posted));
    }

    [Fact]
    public void Given_options_read_a_name_in_another_case_beside_exact_names() => Assert.Equal(
        new PartlyRenamed(1, 2, 3),
        FloodCodec.Json<PartlyRenamed>(new JsonSerializerOptions()).Decode("""{"Id":1,"rate":2,"n":3}"""u8.ToArray()));

    [Fact]
    public void Names_that_differ_only_in_case_still_round_trip()
    {
        AssertRoundTrip<List<NamesDifferingOnlyInCase>>("""[{"a":1,"A":2}]""");
        AssertRoundTrip<WithExtensionData>("""{"Id":1,"id":2}""");
        AssertRoundTrip<Dictionary<string, int>>("""{"a":1,"A":2}""");
        var read = FloodCodec.Json<ModelWithJsonObject>().Decode("""{"node":{"a":1,"A":2}}"""u8.ToArray());
        Assert.Equal((1, 2), ((int)read.Node["a"]!, (int)read.Node["A"]!));

        static void AssertRoundTrip<T>(string json)
        {
            var codec = FloodCodec.Json<T>();
            Assert.Equal(json, Encode(codec, codec.Decode(Encoding.UTF8.GetBytes(json))));
        }
    }

    [Fact]
    public void Manually_modified_JsonTypeInfo_is_used_unchanged_by_the_JSON_codec()
    {
        var resolver = new DefaultJsonTypeInfoResolver();
        var contract = resolver.GetTypeInfo(typeof(Price), new JsonSerializerOptions { TypeInfoResolver = resolver });
        contract.Properties[0].Name = "s";
        var codec = FloodCodec.Json((JsonTypeInfo<Price>)contract);
        Assert.Equal(new Price("x", 1), codec.Decode("""{"s":"x","Rate":1}"""u8.ToArray()));
    }

    private static string Encode<T>(IFloodCodec<T> codec, T value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        codec.Encode(value, buffer);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public sealed record NamesDifferingOnlyInCase(
        [property: JsonPropertyName("a")] int Lower, [property: JsonPropertyName("A")] int Upper);

    public sealed record PartlyRenamed(int Id, int Rate, [property: JsonPropertyName("n")] int Count);

    public sealed record ModelWithJsonObject(JsonObject Node);

    public sealed class WithExtensionData
    {
        public int Id { get; set; }

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }
}

public sealed record Tick(
    [property: JsonPropertyName("s")] string? Symbol, [property: JsonPropertyName("p")] double Price);

[JsonSerializable(typeof(Tick))]
internal sealed partial class TickJson : JsonSerializerContext;

[JsonSourceGenerationOptions(PropertyNameCaseInsensitive = false)]
[JsonSerializable(typeof(Tick))]
internal sealed partial class CaseSensitiveTickJson : JsonSerializerContext;
