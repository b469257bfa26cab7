namespace FloodActors.Storage;

/// <summary>The completion of a store read or write.</summary>
internal closed record StoreResponse
{
    /// <summary>The last batch was written.</summary>
    public sealed record Written(StoreExtentAndSize State) : StoreResponse;

    /// <summary>The last batch was not written. The reason is a sentence for users.</summary>
    public sealed record Failed(string Reason) : StoreResponse;

    /// <summary>A read completed. The page is null if the read failed.</summary>
    public sealed record Read(PendingRangeRead Request, LogRangePage? Page) : StoreResponse;
}
