using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>A file of an earlier build can lack any of the <see cref="AddedTables"/>.</summary>
public sealed class AddedTablesTests : StoreTestBase
{
    internal static readonly string[] Names =
    [
        "copied_ranges", "log_summary", "message_numbers", "missed", "past_removals", "postponed", "scheduled",
        "set_aside",
    ];

    private static readonly string[] s_dropAll =
        ["DROP TRIGGER delete_message_numbers", .. Names.Select(name => $"DROP TABLE {name}")];

    private readonly FloodMessage _message = new SampleData(1).Key("t", "k").Message;

    private DeadLetterEntry DeadLetter =>
        new("billing", "t", DeadLetterKey.Of(_message), DeadLetterCause.Failed) { Message = _message, Ticks = 7 };

    [Fact]
    public void Opening_to_write_adds_every_table()
    {
        Open().Dispose();
        Change(s_dropAll);

        Open().Dispose();

        using var file = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite);
        Assert.All(Names, name => Assert.True(AddedTables.HasTable(file, name), name));
    }

    [Fact]
    public void File_without_the_tables_is_read_checked_and_copied_without_being_changed()
    {
        Open().Dispose();
        Change(s_dropAll);
        var before = System.IO.File.ReadAllBytes(File);

        using (var reader = SqliteStore.Open(Setup with { ReadOnly = true }))
        {
            Assert.Equal(0, reader.Load().Next);
            Assert.Empty(DeadLettersIn(reader));
            Assert.Empty(reader.Check());
            reader.CopyTo(Path.Combine(Folder, "copy.db"));
        }

        Assert.Equal(0, DeadLetterFile.Execute(File, new("billing", "t", _message.Id, DeadLetterCause.None)));
        Assert.Equal(before, System.IO.File.ReadAllBytes(File));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Dead_letter_without_the_column_has_its_first_failure_as_its_last(bool isReadOnly)
    {
        using (var disk = Open()) disk.Write(new WriteBatch { DeadLetters = [DeadLetter] });
        Change("ALTER TABLE set_aside DROP COLUMN last_ticks");

        using var store = SqliteStore.Open(Setup with { ReadOnly = isReadOnly });

        var letter = Assert.Single(DeadLettersIn(store));
        Assert.Equal(7, letter.LastFailureTicks);
        Assert.Single(DeadLettersIn(store, [letter.Number]));
    }

    [Fact]
    public void Open_reader_sees_a_table_that_a_writer_creates_later()
    {
        Open().Dispose();
        using var running = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite); // keeps the WAL in place
        foreach (var statement in s_dropAll) running.Run(statement);
        using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
        Assert.Empty(DeadLettersIn(reader));

        using (var disk = Open()) disk.Write(new WriteBatch { DeadLetters = [DeadLetter] });

        Assert.Single(DeadLettersIn(reader));
    }

    private static IReadOnlyList<DeadLetterEntry> DeadLettersIn(IMessageStore store, long[]? numbers = null) =>
        store.Read(new LogRangeQuery(0, long.MaxValue) { DeadLetters = new("billing", "t") { Numbers = numbers } })
            .DeadLetters!.Messages;

    private void Change(params string[] statements)
    {
        using var file = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite);
        foreach (var statement in statements) file.Run(statement);
    }
}
