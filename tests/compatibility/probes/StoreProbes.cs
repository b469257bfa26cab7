using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors;
using Microsoft.Extensions.DependencyInjection;

namespace Probes;

/// <summary>Map values that one run stores, and that another run reads, possibly on another release.</summary>
internal static class StoreProbes
{
    private static readonly JsonSerializerOptions Camel = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    private static readonly JsonSerializerOptions Snake =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public static async Task WriteAsync(string store, CodecProbes codecs)
    {
        await using var host = await StartAsync(store, codecs);
        var flood = host.Flood;
        await SetAsync(flood.Topic<string>("text"), "note");
        await SetAsync(flood.Topic<Renamed>("json"), new(17, 99.5m));
        await SetAsync(flood.Topic<Renamed>("other-case"), new(17, 99.5m));
        await SetAsync(flood.Topic<Invoice>("registered-json"), new(17, 99.5m));
        await SetAsync(flood.Topic<Level>("registered-binary"), new(17));
        await SetAsync(flood.Topic("built-in-json", FloodCodec.Json<Invoice>()), new(17, 99.5m));
        foreach (var pair in codecs.Pairs) await pair.WriteAsync(flood);
    }

    public static async Task ReadAsync(string store, CodecProbes codecs)
    {
        await using var host = await StartAsync(store, codecs);
        var flood = host.Flood;
        await PrintAsync(flood.Topic<string>("text"));
        await PrintAsync(flood.Topic<Renamed>("json"));
        await PrintAsync(flood.Topic("other-case", FloodCodec.Json<Renamed>(Camel)));
        await PrintAsync(flood.Topic<Invoice>("registered-json"));
        await PrintAsync(flood.Topic<Level>("registered-binary"));
        await PrintAsync(flood.Topic<Invoice>("built-in-json"));
        foreach (var pair in codecs.Pairs) await pair.PrintAsync(flood);
    }

    private static Task<ProbeHost> StartAsync(string store, CodecProbes codecs) => ProbeHost.StartAsync(builder =>
    {
        builder.Configuration["Flood:Store:Path"] = store;
        builder.Services.AddSingleton(FloodCodec.Json<Invoice>(Snake)).AddSingleton<IFloodCodec<Level>, LevelCodec>();
        codecs.Codecs.ForEach(builder.Services.Add);
    });

    private static async Task SetAsync<T>(FloodTopic<T> topic, T value)
    {
        await using var map = await topic.MapAsync();
        await map.SetAsync("key", value);
    }

    private static async Task PrintAsync<T>(FloodTopic<T> topic)
    {
        await using var map = await topic.MapAsync();
        Probe.Print($"stored/{topic.Name}", map.GetValueOrDefault("key"));
    }

    private sealed record Renamed([property: JsonPropertyName("id")] int Id, decimal Total);

    private sealed record Invoice(int InvoiceId, decimal GrossTotal);

    private sealed record Level(byte Value);

    private sealed class LevelCodec : IFloodCodec<Level>
    {
        public string Name => "level";

        public void Encode(Level value, IBufferWriter<byte> into) => into.Write([value.Value]);

        public Level Decode(ReadOnlyMemory<byte> body) => new(body.Span[0]);
    }
}
