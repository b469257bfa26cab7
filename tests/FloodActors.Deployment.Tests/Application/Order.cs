namespace FloodActors.Deployments;

/// <summary>The checked message. Each publisher has a unique name, and numbers its orders from 1.</summary>
internal sealed record Order(string Publisher, int Number)
{
    public const string Topic = "orders";

    /// <summary>Returns the key that spreads a publisher's orders over the members of a group.</summary>
    public string OrderingKey() => $"{Publisher}/{Number % 4}";
}
