using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Deployments;

/// <summary>The value that carries an <see cref="Order"/>.</summary>
internal sealed record OrderBody(string Topic, string Publisher, int Number, string Note)
{
    public static JsonTypeInfo<OrderBody> Json =>
        (JsonTypeInfo<OrderBody>)JsonSerializerOptions.Default.GetTypeInfo(typeof(OrderBody));

    public Order ToOrder() => new(Publisher, Number);

    /// <summary>Returns the hashes of the value and its headers, which the ledger compares between processes.</summary>
    public string Digest(IReadOnlyDictionary<string, string> headers)
    {
        var lines = headers.Select(header => $"{header.Key}\0{header.Value}\0").Order(StringComparer.Ordinal);
        return $"{Hash(ToString()):x}/{Hash(string.Concat(lines)):x}";
    }

    private static uint Hash(string text) => XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(text));
}
