using System.Text.Json.Serialization;

namespace JobService;

/// <summary>The events of the topic <c>orders</c>. The discriminators identify the types in stored messages.</summary>
[JsonDerivedType(typeof(Placed), "placed")]
[JsonDerivedType(typeof(Paid), "paid")]
[JsonDerivedType(typeof(PaymentDue), "payment-due")]
public abstract record OrderEvent(int Id);

public sealed record Placed(int Id, string Customer) : OrderEvent(Id);

public sealed record Paid(int Id) : OrderEvent(Id);

public sealed record PaymentDue(int Id) : OrderEvent(Id);
