using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors;
using Microsoft.Extensions.DependencyInjection;
using NewtonsoftJson = Newtonsoft.Json;

namespace Probes;

/// <summary>
/// Pairs of a writer and a reader of map values with an application's codec. Each pair runs on one release, and with
/// the writer and the reader on different releases.
/// </summary>
internal sealed class CodecProbes
{
    private static readonly JsonSerializerOptions Snake =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private static readonly JsonSerializerOptions Renaming = new() { TypeInfoResolver = new RenamingResolver() };
    private static readonly JsonSerializerOptions Both = new(Snake) { TypeInfoResolver = new RenamingResolver() };

    private readonly HashSet<Type> _types = [];

    public CodecProbes()
    {
        var cents = new JsonSerializerOptions
        {
            Converters = { new CentsConverter() }, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        };
        AddForeign("cents", FloodCodec.Json<Price>(cents), new { Amount = 995, Note = (string?)null, Extra = 1 });
        var sparse = new NewtonsoftJson.JsonSerializerSettings
        {
            NullValueHandling = NewtonsoftJson.NullValueHandling.Ignore,
        };
        var newtonsoft = new TextualCodec<Customer>(
            "json", value => NewtonsoftJson.JsonConvert.SerializeObject(value, sparse),
            json => NewtonsoftJson.JsonConvert.DeserializeObject<Customer>(json)!);
        AddForeign("newtonsoft", newtonsoft, new { customer_id = "c17", Name = (string?)null });
        AddForeign("unsigned", Signed<Transfer>("signed"), new { Amount = 5 });
        Add("resolver", flood => flood.Topic("resolver", FloodCodec.Json<Account>(Renaming)), new(17, 99.5m, "secret"));
    }

    public List<ServiceDescriptor> Codecs { get; } = [];

    public List<(Func<Flood, Task> WriteAsync, Func<Flood, Task> PrintAsync)> Pairs { get; } = [];

    /// <summary>Adds a pair for a generated value. The pairs cycle through the ways to configure a codec.</summary>
    public void AddGenerated<T>(string shape, T value)
    {
        // A type has only one registered codec.
        if (!_types.Add(typeof(T))) return;
        var (style, codec) = (_types.Count % 8) switch
        {
            0 => ("named-snake", FloodCodec.Json<T>(Snake)),
            1 => ("named-resolver", FloodCodec.Json<T>(Renaming)),
            2 => ("named-resolver-snake", FloodCodec.Json<T>(Both)),
            3 => ("registered-snake", FloodCodec.Json<T>(Snake)),
            4 => ("registered-web", FloodCodec.Json<T>(JsonSerializerOptions.Web)),
            5 => ("registered-resolver-snake", FloodCodec.Json<T>(Both)),
            6 => ("registered-signed-json", Signed<T>("json")),
            _ => ("registered-signed", Signed<T>("signed")),
        };
        var (name, isRegistered) = ($"generated/{style}/{shape}", style.StartsWith("registered"));
        if (isRegistered) Codecs.Add(ServiceDescriptor.Singleton(codec));
        Add(name, flood => isRegistered ? flood.Topic<T>(name) : flood.Topic(name, codec), value);
    }

    private void Add<T>(string name, Func<Flood, FloodTopic<T>> topic, T value) => Pairs.Add((
        flood => topic(flood).AppendAsync(value, "key").OrThrow(),
        flood => PrintAsync(name, topic(flood), value)));

    /// <summary>Adds a pair whose writer has its own type, and the default codec.</summary>
    private void AddForeign<T, TSent>(string name, IFloodCodec<T> registered, TSent sent)
    {
        Codecs.Add(ServiceDescriptor.Singleton(registered));
        Pairs.Add((
            flood => flood.Topic<TSent>(name).AppendAsync(sent, "key").OrThrow(),
            flood => PrintAsync(name, flood.Topic<T>(name), null)));
    }

    private static async Task PrintAsync<T>(string name, FloodTopic<T> topic, object? written)
    {
        await using var map = await topic.MapAsync();
        var state = map.TryGetValue("key", out var value) ? Probe.StateOf(value) : "undecodable";
        Probe.Print($"codec/{name}", state == Probe.StateOf(written) ? "whole" : state);
    }

    /// <summary>Returns a codec that wraps each value, and refuses a message without that wrapper.</summary>
    private static TextualCodec<T> Signed<T>(string name) => new(
        name, value => $$"""{"signed":{{FloodCodec.Json<T>().Write(value)}}}""",
        json => FloodCodec.Json<T>().Read(JsonElement.Parse(json).GetProperty("signed").GetRawText()));

    private sealed record Price(decimal Amount, string? Note);

    private sealed record Customer([property: NewtonsoftJson.JsonProperty("customer_id")] string? Id, string? Name);

    private sealed record Transfer(int Amount);

    private sealed record Account(int Id, decimal Total, string? Password);

    private sealed class CentsConverter : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetInt64() / 100m;

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((long)(value * 100));
    }

    /// <summary>Removes passwords, and renames the other members.</summary>
    private sealed class RenamingResolver : DefaultJsonTypeInfoResolver
    {
        public override JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            var contract = base.GetTypeInfo(type, options);
            foreach (var member in contract.Properties.ToList())
            {
                if (member.Name == "Password") contract.Properties.Remove(member);
                else member.Name = $"x_{member.Name}";
            }
            return contract;
        }
    }

    private sealed class TextualCodec<T>(string name, Func<T, string> write, Func<string, T> read) : IFloodCodec<T>
    {
        public string Name => name;

        public void Encode(T value, IBufferWriter<byte> into) => Encoding.UTF8.GetBytes(write(value), into);

        public T Decode(ReadOnlyMemory<byte> body) => read(Encoding.UTF8.GetString(body.Span));
    }
}
