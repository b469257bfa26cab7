using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>A codec that is registered as a service is the default for its type, to read and to write.</summary>
public sealed class RegisteredCodecTests
{
    [Fact]
    public async Task Topics_maps_and_handlers_use_the_registered_codec()
    {
        var codec = FloodCodec.Json<Invoice>(new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        });
        var received = Channel.CreateUnbounded<MessageContext<Invoice>>();
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(TestHostHelpers.Configuration()).AddSingleton(codec).AddSingleton(received)
            .AddFloodSubscriber<InvoiceHandler, Invoice>("invoices");
        using var host = await builder.BuildAndStartAsync();
        var flood = host.Services.GetRequiredService<Flood>();

        await flood.Topic<Invoice>("invoices").PublishAsync(new Invoice(12, "Ada"));
        var context = await received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(new Invoice(12, "Ada"), context.Value);
        Assert.Contains("\"total_cents\":12", Encoding.UTF8.GetString(context.Message.Body.Span));
        await flood.Topic("invoices", FloodCodec.Json<Invoice>()).PublishAsync(new Invoice(13, "Bob"));
        context = await received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(new Invoice(13, "Bob"), context.Value);
        await using var map = await flood.MapAsync<Invoice>("latest");
        Assert.Same(codec, map.Topic.Codec);
        Assert.Same(FloodCodec.Text, flood.Topic<string>("notes").Codec);
        await host.StopAsync();
    }

    [Theory]
    [InlineData("snake"), InlineData("strict"), InlineData("json"), InlineData("other")]
    public async Task Topic_without_a_named_codec_reads_default_JSON_unless_the_registered_codec_refuses(string kind)
    {
        var codec = FloodCodec.Json<Order>(new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
            RespectRequiredConstructorParameters = kind == "strict",
        });
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(TestHostHelpers.Configuration())
            .AddSingleton(kind is "json" or "other" ? new CustomCodec(kind, codec) : codec);
        using var host = await builder.BuildAndStartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        var order = new Order(17, new Invoice(12, "Ada"));

        await flood.Topic("orders", FloodCodec.Json<Order>()).AppendAsync(order, "earlier").OrThrow();
        await flood.Topic<Order>("orders").AppendAsync(order, "later").OrThrow();
        await flood.Topic<JsonElement>("orders").AppendAsync(JsonElement.Parse("""{"id":1}"""), "partial").OrThrow();

        await using var map = await flood.MapAsync<Order>("orders");
        // A codec's refusal of a current node's message stands. CodecFallbackTests covers earlier releases.
        var isAccepted = kind is not ("strict" or "other");
        Assert.Equal((isAccepted ? order : null, order), (map.GetValueOrDefault("earlier"), map["later"]));
        Assert.Equal(isAccepted, map.ContainsKey("partial"));
        await host.StopAsync();
    }

    public sealed record Order(int Id, Invoice Invoice);

    public sealed record Invoice(int TotalCents, string CustomerName);

    private sealed class CustomCodec(string name, IFloodCodec<Order> inner) : IFloodCodec<Order>
    {
        public string Name => name;

        public void Encode(Order value, IBufferWriter<byte> into) => inner.Encode(value, into);

        public Order Decode(ReadOnlyMemory<byte> body) => inner.Decode(body);
    }

    private sealed class InvoiceHandler(Channel<MessageContext<Invoice>> received) : IFloodHandler<Invoice>
    {
        public Task HandleAsync(MessageContext<Invoice> context) => received.Writer.WriteAsync(context).AsTask();
    }
}
