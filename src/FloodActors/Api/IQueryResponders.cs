namespace FloodActors;

/// <summary>Lets a leaving node stop its query responders, which FloodActors.Together runs.</summary>
internal interface IQueryResponders
{
    /// <summary>Tells the other nodes to send no further queries. Queries that still arrive are answered.</summary>
    void Withdraw();

    /// <summary>Withdraws the responders, and waits until the callers on other nodes have their answers.</summary>
    /// <param name="deadline">When this token fires, the running calls are abandoned with a warning.</param>
    Task DrainAsync(CancellationToken deadline);
}
