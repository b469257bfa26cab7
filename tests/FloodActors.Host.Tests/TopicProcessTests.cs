using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests;

internal sealed record Price(string Symbol, decimal Rate);

[JsonSerializable(typeof(Price))]
internal sealed partial class PriceJson : JsonSerializerContext;

/// <summary>Tests topics and keys across real processes that do not know the payload types.</summary>
public sealed class TopicProcessTests
{
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Typed_messages_are_relayed_by_node_processes_that_do_not_know_the_payload_type()
    {
        await using var line = await NodeProcessChain.Start(3);
        using var writing = ActorSystem.Create("flood", Hocon);
        var writer = Flood.Start(writing, configure: s => s with { NodeName = "writer" });
        Assert.IsType<Connected>(await writer.ConnectAsync(line.First.Address));
        var prices = writer.Topic("prices", PriceJson.Default.Price);
        for (var i = 0; i < 60; i++)
            Assert.IsType<Appended>(await prices.AppendAsync(new Price($"s{i % 20}", i), key: $"s{i % 20}"));
        Assert.IsType<Appended>(await prices.AppendAsync(new Price("of no key", 1)));
        await line.Last.Until("the last node has the unkeyed message", () => line.Last.Events.Any(e =>
            e is { Name: "message", Json: { } json }
            && json.TryGetProperty("topic", out _) && !json.TryGetProperty("key", out _)));
        await line.Last.Until("the last node has all keys", async () =>
            (await line.Last.Ask("/data", "data")).TryGetProperty("latest", out var latest)
            && latest.EnumerateArray().Select(m => m.GetProperty("payload").GetProperty("Rate").GetInt32()).Order()
                .SequenceEqual(Enumerable.Range(40, 20)));
        var received = line.Last.Of("message").First(e => e.Json!.Value.TryGetProperty("key", out _)).Json!.Value;
        Assert.Equal(
            ("prices", "writer"),
            (received.GetProperty("topic").GetString(), received.GetProperty("origin").GetString()));

        // A typed reader that joins after the writer has left still gets the latest value of each key.
        await writer.LeaveAsync();
        using var reading = ActorSystem.Create("flood", Hocon);
        var reader = Flood.Start(reading, configure: s => s with { NodeName = "reader" });
        Assert.IsType<Connected>(await reader.ConnectAsync(line.Last.Address));
        var late = reader.Topic("prices", PriceJson.Default.Price);
        await line.Last.Until("the reader has all keys", async () => (await late.ReadMapAsync()).Count == 20);
        Assert.All(await late.ReadMapAsync(), pair => Assert.Equal(pair.Key, pair.Value.Symbol));
        Assert.All(await late.KeyedMessagesAsync(), m => Assert.Equal("writer", m.Origin));
        await reader.LeaveAsync();
    }

    [Fact]
    public async Task Multi_line_JSON_payload_is_written_as_one_output_line()
    {
        using var system = ActorSystem.Create("flood", Hocon);
        var flood = Flood.Start(system);
        Assert.IsType<Appended>(
            await flood.Topic("t", new VerbatimJsonCodec()).AppendAsync("{\n \"event\":\n\"forged\" }"));
        var appended = new MessageAppended(Assert.Single((await flood.DataAsync()).Messages));
        var line = Encoding.UTF8.GetString(AdminJson.BytesOf(EventView.RecordOf(appended)).Span);
        Assert.Contains("\"topic\":\"t\",\"payload\":{\"event\":\"forged\"}", line, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', line);
        await flood.LeaveAsync();
    }

    private sealed class VerbatimJsonCodec : IFloodCodec<string>
    {
        public string Name => "json";

        public void Encode(string value, IBufferWriter<byte> into) => into.Write(Encoding.UTF8.GetBytes(value));

        public string Decode(ReadOnlyMemory<byte> body) => Encoding.UTF8.GetString(body.Span);
    }

    private const string Hocon = """
        akka {
          loglevel = WARNING
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """;
}
