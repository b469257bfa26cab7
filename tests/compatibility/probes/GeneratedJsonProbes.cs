using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using FloodActors;

namespace Probes;

/// <summary>Nests random member styles, and writes and reads the resulting types with random options.</summary>
/// <param name="seed">The seed of the types and options.</param>
/// <param name="stored">Receives the values in place of these probes, to store them; or null.</param>
internal sealed class GeneratedJsonProbes(int seed, CodecProbes? stored = null)
{
    private const int ShapeCount = 120;

    private static readonly (string Name, JsonSerializerOptions? Value)[] Options =
    [
        ("default", null),
        ("web", JsonSerializerOptions.Web),
        ("custom-converter", new() { Converters = { new JsonStringEnumConverter() } }),
        ("custom-camel", new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }),
        ("custom-snake", new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower }),
        ("custom-sparse", new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault }),
        ("custom-numbers", new()
        {
            PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
            NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString,
        }),
    ];

    private readonly Random _random = new(seed);

    public void Run()
    {
        for (var i = 0; i < ShapeCount; i++)
        {
            var (number, depth) = (_random.Next(7), 1 + (i % 3));
            switch (_random.Next(4))
            {
                case 0: Wrap($"{i}:decimal", number + 0.10m, depth); break;
                case 1: Wrap($"{i}:string", number == 0 ? null : $"<{number}>\"", depth); break;
                case 2: Wrap($"{i}:enum", (DayOfWeek)number, depth); break;
                default: Wrap($"{i}:time", DateTimeOffset.UnixEpoch.AddDays(number), depth); break;
            }
        }
    }

    private void Wrap<T>(string shape, T value, int depth)
    {
        switch (depth-- == 0 ? -1 : _random.Next(9))
        {
            case 0: Wrap($"{shape},record", new Positional<T>(17, value), depth); break;
            case 1: Wrap($"{shape},renamed", new Renamed<T>(17, value), depth); break;
            case 2: Wrap($"{shape},struct", new Settable<T> { InnerValue = value }, depth); break;
            case 3: Wrap($"{shape},private-set", new PrivateSetter<T>(value), depth); break;
            case 4: Wrap($"{shape},get-only", new GetOnly<T>(value), depth); break;
            case 5: Wrap($"{shape},view", new View<T>(value), depth); break;
            case 6: Wrap($"{shape},tuple", (17, value), depth); break;
            case 7: Wrap($"{shape},list", new List<T> { value }, depth); break;
            case 8: Wrap($"{shape},map", new Dictionary<string, T> { ["k"] = value, ["K"] = value }, depth); break;
            case -1 when stored is null: Check(shape, value); break;
            // Release main.4 cannot write nested members without a public setter.
            case -1 when Regex.Count(shape, "private-set|get-only|view") < 2: stored.AddGenerated(shape, value); break;
        }
    }

    private void Check<T>(string shape, T value)
    {
        var (name, options) = Options[_random.Next(Options.Length)];
        Probe.Run($"generated/written/{name}/{shape}", () => Codec().Write(value));
        Probe.Run($"generated/read/{name}/{shape}", () => Read(Codec().Write(value)));
        Probe.Run($"generated/other-case/{name}/{shape}", () => Read(
            Codec().Write(value).Replace("inner", "INNER", StringComparison.OrdinalIgnoreCase)));

        IFloodCodec<T> Codec() => FloodCodec.Json<T>(options);

        string Read(string json) =>
            Probe.StateOf(Codec().Read(json)) is var state && state == Probe.StateOf(value) ? "whole" : state;
    }

    private sealed record Positional<T>(int OrderId, T InnerValue);

    private sealed record Renamed<T>([property: JsonPropertyName("id")] int OrderId, T InnerValue);

    private struct Settable<T>
    {
        public T InnerValue { get; set; }
    }

    private sealed class PrivateSetter<T>()
    {
        internal PrivateSetter(T value) : this() => InnerValue = value;

        public T? InnerValue { get; private set; }
    }

    private sealed class GetOnly<T>()
    {
        internal GetOnly(T value) : this() => InnerValue = value;

        public int OrderId { get; set; } = 17;

        public T? InnerValue { get; }
    }

    private sealed class View<T>()
    {
        private readonly List<T> _values = [];

        internal View(T value) : this() => _values.Add(value);

        public IReadOnlyList<T> InnerValues => _values.AsReadOnly();
    }
}
