namespace FloodActors.Store.Tests;

/// <summary>Base class for tests that use a store in a temporary folder.</summary>
public abstract class StoreTestBase : InFolder
{
    private protected string File => Path.Combine(Folder, "flood.db");

    private protected StoreOpenOptions Setup => new(File)
    {
        IdMode = 1, Recent = 100, RecentBytes = 1 << 20, Ids = 10_000,
    };

    private protected IMessageStore Open() => SqliteStore.Open(Setup);

    /// <summary>Appends messages to the store.</summary>
    private protected static StoreExtentAndSize Write(IMessageStore disk, params FloodMessage[] messages) =>
        disk.Write(new WriteBatch { From = messages.Length > 0 ? messages[0].Position : 0, Messages = messages });

    /// <summary>Reads all pages of a range.</summary>
    private protected static List<FloodMessage> ReadAll(IMessageStore disk, LogRangeQuery? query = null)
    {
        query ??= new LogRangeQuery(0, long.MaxValue);
        var all = new List<FloodMessage>();
        for (var page = disk.Read(query); page.Next > query.From; page = disk.Read(query))
        {
            all.AddRange(page.Messages);
            query = query with { From = page.Next };
        }
        return all;
    }
}
