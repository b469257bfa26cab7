namespace FloodActors.Deployments;

/// <summary>Identifies a checked message. Each publisher has a unique name, and counts from 1.</summary>
internal sealed record Order(string Publisher, int Number)
{
    public const string Topic = "orders";

    /// <summary>Returns the key that spreads a publisher's orders over the members of a group.</summary>
    public string OrderingKey() => $"{Publisher}/{Number % 4}";

    public static string Describe(IEnumerable<Order> orders) => string.Join(
        ", ",
        orders.GroupBy(order => order.Publisher, order => order.Number)
            .Select(numbers => $"{numbers.Count()} of {numbers.Key} ({numbers.Min()} to {numbers.Max()})"));
}
