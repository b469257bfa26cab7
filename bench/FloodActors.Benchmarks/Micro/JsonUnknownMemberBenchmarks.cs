using System.Text;
using System.Text.Json;
using BenchmarkDotNet.Attributes;

namespace FloodActors.Benchmarks.Micro;

/// <summary>
/// Compares the default codec with System.Text.Json during a rolling update, in which newer publishers add a member.
/// </summary>
/// <typeparam name="TLines">A list suits the ordered reader, and a queue leaves the type to the serializer.</typeparam>
[GenericTypeArguments(typeof(List<JsonOrderLine>))]
[GenericTypeArguments(typeof(Queue<JsonOrderLine>))]
public class JsonUnknownMemberBenchmarks<TLines>
{
    private static readonly string[] MixedPositions = ["none", "first", "none", "middle", "last", "nested"];

    private readonly IFloodCodec<Order> _codec = FloodCodec.Json<Order>();
    private byte[][] _messages = [];
    private int _index;

    /// <summary>Where the messages have their unknown member.</summary>
    [Params("none", "first", "middle", "last", "nested", "mixed")]
    public string Position { get; set; } = "none";

    [GlobalSetup]
    public void CreateMessages() =>
        _messages = Position == "mixed" ? [.. MixedPositions.Select(MessageOf)] : [MessageOf(Position)];

    [Benchmark(Baseline = true)]
    public object? DecodePlain() => JsonSerializer.Deserialize<Order>(NextMessage());

    [Benchmark]
    public object Decode() => _codec.Decode(NextMessage());

    private static byte[] MessageOf(string position)
    {
        const string added = "\"Desk\":\"main\"";
        var json = """{"Id":1000000,"Customer":"Customer 4711","Lines":[{"Product":"espresso machine","Count":3}]}""";
        return Encoding.UTF8.GetBytes(position switch
        {
            "first" => json.Insert(1, $"{added},"),
            "middle" => json.Replace("\"Customer\"", $"{added},\"Customer\"", StringComparison.Ordinal),
            "last" => json.Insert(json.Length - 1, $",{added}"),
            "nested" => json.Replace("\"Count\"", $"{added},\"Count\"", StringComparison.Ordinal),
            _ => json,
        });
    }

    private byte[] NextMessage() => _messages[_index = (_index + 1) % _messages.Length];

    private sealed record Order(long Id, string Customer, TLines Lines);
}

/// <summary>The nested object of <see cref="JsonUnknownMemberBenchmarks{TLines}"/>.</summary>
public sealed record JsonOrderLine(string Product, int Count);
