namespace DocumentedPath.Clients;

/// <summary>The message of the benchmark: an ordinary event class with settable properties and a list.</summary>
internal sealed class Order
{
    /// <summary>The approximate size of the JSON with a short product name.</summary>
    public const int MinBytes = 200;

    public long Id { get; set; }

    public Guid Tenant { get; set; }

    public DateTimeOffset Placed { get; set; }

    public string Customer { get; set; } = "";

    public List<OrderLine> Lines { get; set; } = [];

    /// <summary>The <c>Stopwatch</c> timestamp before publishing, or 0 if latency is not measured.</summary>
    public long SentAt { get; set; }
}

internal sealed record OrderLine(string Product, int Quantity, decimal Price);
