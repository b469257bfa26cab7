using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.Tests.Topics;

/// <summary>A value that was written with another naming policy does not become an empty object.</summary>
public sealed partial class JsonNamingPolicyChangeTests
{
    private static readonly Order Stored = new(17, 99.5m);

    private static readonly JsonSerializerOptions Snake =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private static readonly JsonSerializerOptions Camel = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        NumberHandling = JsonSerializerOptions.Web.NumberHandling, // AllowReadingFromString
    };

    [Fact]
    public async Task Every_naming_policy_reads_the_values_of_every_other_without_a_mismatch()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        IFloodCodec<Order>[] codecs =
        [
            FloodCodec.Json<Order>(), FloodCodec.Json(OrderJson.Default.Order), FloodCodec.Json<Order>(Camel),
            FloodCodec.Json<Order>(Snake),
            FloodCodec.Json<Order>(
                new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseUpper }),
        ];
        foreach (var (index, codec) in codecs.Index())
            await flood.Topic("t", codec).AppendAsync(Stored, $"{index}").OrThrow();

        foreach (var codec in codecs)
        {
            await using var map = await flood.Topic("t", codec).MapAsync();
            Assert.Equal(Enumerable.Repeat(Stored, codecs.Length), map.Values);
        }
        Assert.Equal(0, flood.NodeDiagnostics!.Mismatched().Single().Value);
    }

    [Fact]
    public void Nested_objects_are_read_and_dictionary_keys_are_kept()
    {
        var read = Read<Customer[]>(
            """[{"Name":"Ann","OpenOrders":{"OrderId":{"\u004FrderId":17,"Added":[1],"NetTotal":99.5}}}]""", Snake);

        Assert.Equal("Ann", read[0].Name);
        Assert.Equal(new("OrderId", Stored), Assert.Single(read[0].OpenOrders));
    }

    [Theory]
    [InlineData("""{"order_id":17,"NetTotal":99.5}""")]
    [InlineData("""{"OrderId":1,"ORDER_ID":17}""")]
    [InlineData("""{"ORDER_ID":17,"NetTotal":"of another type"}""")]
    public void Name_is_skipped_beside_an_exact_or_closer_name_or_if_its_value_does_not_fit(string json) =>
        Assert.Equal(new Order(17, 0), Read<Order>(json, Snake));

    [Fact]
    public void Name_with_a_leading_underscore_does_not_set_a_member_without_one()
    {
        var json = """{"_id":"metadata","__type":"metadata","Id":"7"}"""u8.ToArray();

        Assert.Equal(new Document("7"), FloodCodec.Json<Document>(Camel).Decode(json));
        Assert.Equal(new Document("7"), FloodCodec.Json<Document>().Decode("""{"id":"7","_type":"x"}"""u8.ToArray()));
    }

    [Fact]
    public void Name_that_fits_two_members_sets_neither() =>
        Assert.Equal(new Twins(0, 0, 3), Read<Twins>("""{"A-B":1,"Third":3}""", Camel));

    [Fact]
    public void Explicitly_case_sensitive_codec_of_the_same_options_reads_only_exact_names()
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(Stored);

        Assert.Equal(Stored, FloodCodec.Json<Order>(Camel).Decode(json));
        Assert.Equal(new Order(0, 0), FloodCodec.CaseSensitiveJson<Order>(Camel).Decode(json));
    }

    private static T Read<T>(string json, JsonSerializerOptions options) =>
        FloodCodec.Json<T>(options).Decode(Encoding.UTF8.GetBytes(json));

    private sealed record Order(int OrderId, decimal NetTotal);

    private sealed record Customer(string Name, Dictionary<string, Order> OpenOrders);

    private sealed record Document(string Id, string Type = "text");

    private sealed record Twins(
        [property: JsonPropertyName("ab")] int First, [property: JsonPropertyName("a_b")] int Second, int Third);

    [JsonSerializable(typeof(Order))]
    private sealed partial class OrderJson : JsonSerializerContext;
}
