using FloodActors.Storage;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace FloodActors.Store.Tests;

/// <summary>
/// Measures the cost of dead-letter operations by counting SQLite's VM instructions, so that the result does not depend
/// on the machine's load.
/// </summary>
public sealed class DeadLetterCostTests : StoreTestBase
{
    [Theory, InlineData(false), InlineData(true)]
    public void Retrying_or_discarding_one_dead_letter_does_not_scan_the_whole_queue(bool retries)
    {
        const int Count = 3000;
        var messages = new SampleData(1).Messages(0, Count, size: 10);
        using (var store = Open())
        {
            store.Load();
            store.Write(new WriteBatch
            {
                DeadLetters =
                [
                    .. messages.Select(message =>
                        new DeadLetterEntry("billing", null, DeadLetterKey.Of(message), DeadLetterCause.Failed)
                        {
                            Message = message,
                        }),
                ],
            });
        }
        using var connection = new SqliteStoreConnection(File, SqliteOpenMode.ReadWrite);
        long Execute(FloodMessage message) => DeadLetterTable.ExecuteCommand(
            connection,
            new DeadLetterCommand("billing", null, message.Id, retries ? DeadLetterCause.Asked : DeadLetterCause.None));
        Assert.Equal(1, Execute(messages[0]));

        var instructions = 0;
        raw.sqlite3_progress_handler(connection.Handle, 1, _ => ++instructions < 0 ? 1 : 0, null);
        Assert.Equal(1, Execute(messages[^1]));
        Assert.InRange(instructions, 1, Count / 3);
    }
}
