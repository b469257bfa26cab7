using System.Text;
using System.Text.Json;

namespace FloodActors.Topics;

/// <summary>A type that a base type lists with a discriminator.</summary>
/// <param name="Type">The derived type.</param>
/// <param name="Base">The base class or interface that lists the type.</param>
/// <param name="Property">The name of the discriminator's JSON member.</param>
/// <param name="Id">The discriminator: a string or an integer.</param>
internal sealed record ListedType(Type Type, Type Base, string Property, object Id)
{
    public string Discriminator { get; } = TextOf(Id);

    public byte[] JsonProperty { get; } = Encoding.UTF8.GetBytes(Property);

    /// <summary>The discriminator as the member of a JSON object.</summary>
    public byte[] JsonMember { get; } =
        Encoding.UTF8.GetBytes($"{Quote(Property)}:{(Id is string text ? Quote(text) : TextOf(Id))}");

    public static string TextOf(object? id) => id as string ?? FormattableString.Invariant($"{id}");

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}
