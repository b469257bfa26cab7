using System.Text.Json.Serialization;

namespace FloodActors.Hosting.Tests;

/// <summary>The family of the table in docs/reference/serialization.md.</summary>
public static class Shop
{
    [JsonDerivedType(typeof(Placed), "placed"), JsonDerivedType(typeof(Cancelled), "cancelled")]
    [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(PaidByCard), "card")]
    public abstract record OrderEvent;

    public sealed record Placed(int Id, string Customer) : OrderEvent;

    public sealed record Cancelled(int Id) : OrderEvent;

    public record Paid(int Id, int Cents) : OrderEvent;

    public sealed record PaidByCard(int Id, int Cents, string Card) : Paid(Id, Cents);

    /// <summary>The base type does not list this type.</summary>
    public sealed record Refunded(int Id, int Cents) : OrderEvent;
}

/// <summary>Another service's version of <see cref="Shop"/>, which has a further type.</summary>
public static class NewerShop
{
    [JsonDerivedType(typeof(Placed), "placed"), JsonDerivedType(typeof(Shipped), "shipped")]
    public abstract record OrderEvent;

    public sealed record Placed(int Id, string Customer) : OrderEvent;

    public sealed record Shipped(int Id) : OrderEvent;
}

/// <summary>A version of <see cref="Shop"/> that passes over unknown types.</summary>
public static class TolerantShop
{
    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true), JsonDerivedType(typeof(Placed), "placed")]
    public abstract record OrderEvent;

    public sealed record Placed(int Id, string Customer) : OrderEvent;
}

/// <summary>A version of <see cref="Shop"/> from before it had a base type.</summary>
public static class FirstShop
{
    public sealed record Placed(int Id, string Customer);
}
