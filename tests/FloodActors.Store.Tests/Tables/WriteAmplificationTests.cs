namespace FloodActors.Store.Tests;

/// <summary>Limits write amplification, which wears out the flash storage of small devices.</summary>
public sealed class WriteAmplificationTests : StoreTestBase
{
    [Theory]
    [InlineData(false, 2.3)]
    [InlineData(true, 3.4)]
    public void Storing_one_small_message_writes_about_two_1_KiB_pages_to_the_WAL_and_one_for_its_number(
        bool hasNumber, double maxPages)
    {
        const int messages = 320;
        var made = new SampleData(1);
        using var disk = Open();
        Write(disk, made.Message(0, size: 100));
        var before = new FileInfo($"{File}-wal").Length;
        for (var i = 1; i <= messages; i++) Write(disk, made.Message(i, size: 100, number: hasNumber ? i : 0));
        // Each WAL frame is a 1 KiB page plus a 24-byte header.
        Assert.InRange((new FileInfo($"{File}-wal").Length - before) / 1048.0 / messages, 1, maxPages);
    }
}
