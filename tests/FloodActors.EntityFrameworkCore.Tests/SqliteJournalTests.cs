using Microsoft.Data.Sqlite;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>An SQLite file with a rollback journal, in which a reader blocks a commit, loses no saved row.</summary>
public sealed class SqliteJournalTests : OutboxTest
{
    // EF Core enables write-ahead logging only in a file that it creates.
    public override Task InitializeAsync() => File.WriteAllBytesAsync($"{Folder}/shop.db", []);

    [Fact]
    public async Task Message_that_is_saved_while_another_connection_reads_is_committed()
    {
        var shop = Build();
        await shop.CommitAsync("first");
        await using var connection = new SqliteConnection(ConnectionString());
        await connection.OpenAsync();
        await using var query = new SqliteCommand("SELECT Id FROM FloodOutbox", connection);
        await using var reader = await query.ExecuteReaderAsync();

        var saving = Task.Run(() => shop.CommitAsync("second"));
        await Eventually.Holds(
            () => saving.IsCompleted || File.Exists($"{Folder}/shop.db-journal"), "the save has begun to write");
        await Task.WhenAny(saving, Task.Delay(TimeSpan.FromMilliseconds(200)));
        await reader.CloseAsync();
        await saving;

        Assert.Equal(2, (await RowsAsync()).Count);
    }

    [Fact]
    public async Task Relay_enables_write_ahead_logging_so_that_its_polls_block_no_commit()
    {
        var shop = Build();
        await shop.CommitAsync("note");
        Assert.Equal("delete", await ReadJournalModeAsync());

        await shop.StartAsync();
        await shop.ExpectAsync("note");

        Assert.Equal("wal", await ReadJournalModeAsync());
    }

    private async Task<string> ReadJournalModeAsync()
    {
        await using var db = Open();
        return Assert.Single(await db.Database.SqlQueryRaw<string>("PRAGMA journal_mode").ToListAsync());
    }
}
