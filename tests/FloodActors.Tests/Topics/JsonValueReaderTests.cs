using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

public sealed class JsonValueReaderTests
{
    [Fact]
    public void Fast_paths_return_after_messages_with_a_replaced_member()
    {
        var reader = ((JsonCodec<Quote>)FloodCodec.Json<Quote>()).Reader;
        for (var upgrade = 0; upgrade < 2; upgrade++)
        {
            for (var i = 0; i < 4; i++) Assert.Equal(new Quote(0), reader.Read("""{"Added":1}"""u8, out _));

            // Only the slow path scans a message. It serves for a while, so that exceptions stay rare.
            var scanned = Enumerable.Range(0, 5000).Count(_ =>
            {
                Assert.Equal(new Quote(6), reader.Read("""{"Bid":6}"""u8, out var scan));
                return scan.HasExactName;
            });
            Assert.InRange(scanned, 500, 1024);
        }
    }

    [Fact]
    public void Web_options_that_were_made_case_sensitive_read_no_name_in_another_case()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web) { PropertyNameCaseInsensitive = false };
        Assert.Equal(new Tick(null, 0), FloodCodec.Json<Tick>(options).Decode("""{"P":-2.25}"""u8.ToArray()));
    }

    [Fact]
    public void Added_member_needs_no_scan_unless_another_member_is_missing()
    {
        var reader = ((JsonCodec<Book>)FloodCodec.Json<Book>()).Reader;
        var newer = """{"New":1,"Quotes":{"a":{"Bid":5,"New":2}},"Count":1}"""u8;
        reader.Read(newer, out _);

        Assert.Equal(5, reader.Read(newer, out var scan).Quotes["a"].Bid);
        Assert.Equal(default, scan);
        Assert.Equal(6, reader.Read("""{"Quotes":{"a":{"Bid":6}}}"""u8, out scan).Quotes["a"].Bid);
        Assert.Equal(default, scan);
        reader.Read("""{"Quotes":{"a":{"New":2}}}"""u8, out scan);
        Assert.Contains("'New'", scan.Mismatch);
    }

    [Fact]
    public void Setter_that_refuses_the_value_of_a_competing_name_fails_no_read() => Assert.All(
        Enumerable.Repeat("""{"size":-1,"Size":2}"""u8.ToArray(), 5),
        json => Assert.Equal(2, FloodCodec.Json<Lot>().Decode(json).Size));

    [Fact]
    public void Competing_name_of_a_computed_member_fails_no_read()
    {
        var json = """{"Id":1,"next":2,"Next":2}"""u8.ToArray();
        JsonSerializerOptions[] strictOptions =
        [
            new() { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow },
            new() { AllowDuplicateProperties = false },
        ];
        foreach (var options in strictOptions)
            for (var i = 0; i < 5; i++) Assert.Equal(1, FloodCodec.Json<Numbered>(options).Decode(json).Id);
    }

    [Fact]
    public void Unknown_name_that_is_not_UTF8_fails_no_read() => Assert.All(
        Enumerable.Repeat<byte[]>([.. "{\"\\n"u8, 0xFF, .. "\":1,\"Value\":2}"u8], 5),
        json => Assert.Equal(2, FloodCodec.Json<SingleValueWrapper<short>>().Decode(json).Value));

    [Fact]
    public void Strict_number_handling_of_a_member_or_type_overrides_the_options_from_the_first_message()
    {
        AssertStrict(new StrictMember(5));
        AssertStrict(new StrictType(5));

        static void AssertStrict<T>(T expected)
        {
            var codec = FloodCodec.Json<T>(JsonSerializerOptions.Web);
            Assert.Throws<JsonException>(() => codec.Decode("""{"count":"5"}"""u8.ToArray()));
            Assert.Equal(expected, codec.Decode("""{"count":5}"""u8.ToArray()));
        }
    }

    private sealed record Quote(int Bid);

    private sealed record StrictMember([property: JsonNumberHandling(JsonNumberHandling.Strict)] int Count);

    [JsonNumberHandling(JsonNumberHandling.Strict)]
    private sealed record StrictType(int Count);

    private sealed record Numbered(int Id)
    {
        public int Next => Id + 1;
    }

    private sealed class Book(Dictionary<string, Quote> quotes)
    {
        public Dictionary<string, Quote> Quotes => quotes;

        public int Count => quotes.Count;
    }

    private sealed class Lot
    {
        public int Size { get; set => field = value > 0 ? value : throw new InvalidOperationException(); }
    }
}
