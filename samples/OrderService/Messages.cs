using System.Text.Json.Serialization;

namespace OrderService;

public static class Topics
{
    /// <summary>A broadcast: every instance receives each <see cref="PriceChanged"/>.</summary>
    public const string PriceChanges = "price-changes";

    /// <summary>A replicated map of feature flags.</summary>
    public const string Flags = "flags";

    /// <summary>A job queue: one instance of each consumer group handles each <see cref="Order"/>.</summary>
    public const string Orders = "orders";

    /// <summary>A topic with several types of <see cref="PaymentEvent"/>, each with its own handler.</summary>
    public const string Payments = "payments";

    /// <summary>A replicated map that a singleton task writes.</summary>
    public const string Reports = "reports";
}

public sealed record PriceChanged(string Product);

/// <param name="Id">Chosen by the client, so that a repeated request does not create a second invoice.</param>
public sealed record Order(int Id, string Customer, string Product, int Quantity);

[JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Refunded), "refunded")]
public abstract record PaymentEvent;

public sealed record Paid(int OrderId, long Cents) : PaymentEvent;

public sealed record Refunded(int OrderId, long Cents) : PaymentEvent;
