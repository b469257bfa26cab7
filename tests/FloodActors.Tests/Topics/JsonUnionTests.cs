using System.Buffers;
using System.Text;

namespace FloodActors.Tests.Topics;

/// <summary>The cases of a union follow the same rules as any other value.</summary>
public sealed class JsonUnionTests
{
    [Fact]
    public void Union_with_a_case_that_would_lose_data_is_refused()
    {
        Assert.Contains("in reverse order", Refusal<FlagOr<Stack<int>>>());
        Assert.Contains("in reverse order", Refusal<List<FlagOr<SingleValueWrapper<Stack<int>>>?>>());

        static string Refusal<T>() => Assert.Throws<NotSupportedException>(() => FloodCodec.Json<T>()).Message;
    }

    [Fact]
    public void Derived_value_in_a_union_is_refused() => Assert.Contains(
        "Truck.Load", Assert.Throws<NotSupportedException>(() => Encode(new FlagOr<Vehicle>(new Truck(6, 4)))).Message);

    [Fact]
    public void Union_of_supported_cases_round_trips()
    {
        AssertRoundTrip<FlagOr<List<int>>[]>("[true,[1,2]]");
        AssertRoundTrip<FlagOr<List<int>>?>("[1,2]");
        AssertRoundTrip<FlagOr<PrivateSetter>>("""{"Count":3}""");
        AssertRoundTrip<FlagOr<JsonCaseTests.WithExtensionData>>("""{"Id":1,"id":2}""");
        AssertRoundTrip<FlagOr<JsonCaseTests.NamesDifferingOnlyInCase>>("""{"a":1,"A":2}""");

        static void AssertRoundTrip<T>(string json) =>
            Assert.Equal(json, Encode(FloodCodec.Json<T>().Decode(Encoding.UTF8.GetBytes(json))));
    }

    [Fact]
    public void Exact_name_wins_in_a_union() => Assert.Equal(
        new Tick("a", 1), FloodCodec.Json<FlagOr<Tick>>().Decode("""{"S":"a","p":1,"P":2}"""u8.ToArray()).Value);

    private static string Encode<T>(T value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        FloodCodec.Json<T>().Encode(value, buffer);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public union FlagOr<T>(bool, T);
}
