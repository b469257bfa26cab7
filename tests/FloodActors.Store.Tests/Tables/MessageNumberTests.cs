using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>Tests the table that holds each stored message's number among the appends of its origin.</summary>
public sealed class MessageNumberTests : StoreTestBase
{
    private readonly SampleData _made = new(1);

    [Fact]
    public void Numbers_survive_merges_of_rows_and_a_restart()
    {
        var written = Enumerable.Range(0, 500).Select(position => Numbered(position)).ToArray();
        using (var disk = Open())
            foreach (var batch in written.Chunk(3)) Write(disk, batch);

        using var reopened = Open();
        Assert.Equal(NumbersOf(written[^100..]), NumbersOf(reopened.Load().Recent));
        Assert.Equal(NumbersOf(written), NumbersOf(ReadAll(reopened)));
    }

    [Fact]
    public void File_of_an_earlier_release_keeps_its_messages_without_numbers_and_stores_new_numbers()
    {
        System.IO.File.Copy(Repository.PathOf("tests/FloodActors.Store.Tests/Formats/1.db"), File);
        using var disk = Open();
        var added = Numbered(disk.Load().Next);
        var earlier = ReadAll(disk);
        Write(disk, added);

        Assert.NotEmpty(earlier);
        Assert.Equal([.. earlier.Select(_ => (0L, false)), (added.Number, added.IsLate)], NumbersOf(ReadAll(disk)));
    }

    [Fact]
    public void Numbers_are_deleted_with_their_messages_by_the_statements_of_an_earlier_release()
    {
        using (var disk = Open()) Write(disk, Numbered(0));
        using var file = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite);
        Assert.Equal(1, file.Run("SELECT count(*) FROM message_numbers"));

        file.Run("DELETE FROM messages WHERE first = 0");

        Assert.Equal(0, file.Run("SELECT count(*) FROM message_numbers"));
    }

    [Fact]
    public void Damaged_numbers_are_ignored()
    {
        using (var disk = Open()) Write(disk, Numbered(0));
        using (var file = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite))
            file.Run("UPDATE message_numbers SET numbers = zeroblob(9)");

        using var reopened = Open();
        Assert.Equal(0, Assert.Single(reopened.Load().Recent).Number);
    }

    private FloodMessage Numbered(long position) =>
        _made.Message(position, size: 50, number: _made.Random.NextInt64(1, 1L << 48), isLate: position % 7 == 0);

    private static List<(long, bool)> NumbersOf(IEnumerable<FloodMessage> messages) =>
        [.. messages.Select(message => (message.Number, message.IsLate))];
}
