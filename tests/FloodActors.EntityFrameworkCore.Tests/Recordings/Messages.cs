using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

// The recordings contain the names and the members of these types, so do not change them.

/// <summary>The value of a message that a handler gets. Its name is unique within a recording.</summary>
internal interface IWork
{
    string Name { get; }
}

internal sealed record Chore(string Name, string Customer) : IWork;

internal sealed record Export(string Name) : IWork;

[JsonDerivedType(typeof(Parcel), "parcel"), JsonDerivedType(typeof(Letter), "letter")]
internal abstract record Shipment(string Name) : IWork;

internal sealed record Parcel(string Name, int Grams) : Shipment(Name);

internal sealed record Letter(string Name) : Shipment(Name);

internal sealed record Price(string Product, int Cents);

/// <summary>
/// A codec with other member names than the default codec. Without a fallback, it reads a price that the default codec
/// has written as <c>("", 0)</c>.
/// </summary>
internal sealed class ShortPriceCodec : IFloodCodec<Price>
{
    public string Name => "json";

    public void Encode(Price value, IBufferWriter<byte> into) =>
        into.Write(JsonSerializer.SerializeToUtf8Bytes(new ShortPrice(value.Product, value.Cents)));

    public Price Decode(ReadOnlyMemory<byte> body)
    {
        var price = JsonSerializer.Deserialize<ShortPrice>(body.Span)!;
        return new Price(price.P, price.C);
    }

    private sealed record ShortPrice(string P = "", int C = 0);
}
