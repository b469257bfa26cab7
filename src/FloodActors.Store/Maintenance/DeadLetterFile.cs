using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store;

/// <summary>
/// Applies a retry or discard command to the dead letters in a store file. The node may be running; it polls for such
/// changes. <c>FloodActors</c> loads this type by name.
/// </summary>
internal static class DeadLetterFile
{
    /// <summary>Returns true if the file has the offset of a subscription to all topics with this name.</summary>
    /// <exception cref="StoreIOException">The file cannot be read.</exception>
    public static bool HasAllTopicsSubscription(string path, string name)
    {
        try
        {
            return ReadOnlyConnection.Read(path, connection =>
            {
                using var row = connection.PrepareOnce("SELECT 1 FROM subscribers WHERE name = ? AND topic = ''");
                return row.Set(1, name).Step();
            });
        }
        catch (Exception e) when (StoreErrorMessages.Of(path, e) is { } failure)
        {
            throw failure;
        }
    }

    /// <returns>The number of affected messages.</returns>
    /// <exception cref="StoreIOException">The file cannot be written.</exception>
    public static long Execute(string path, DeadLetterCommand command)
    {
        try
        {
            using var connection = new SqliteStoreConnection(path, SqliteOpenMode.ReadWrite);
            if (StoreSchema.IsEmpty(connection) || StoreSchema.DefectOf(connection) is not null)
                throw new StoreIOException($"{path} is not a FloodActors store that this release can write.");
            if (!AddedTables.HasTable(connection, "set_aside")) return 0; // an earlier build's file
            connection.Run("BEGIN IMMEDIATE");
            var count = DeadLetterTable.ExecuteCommand(connection, command);
            connection.Run("COMMIT");
            return count;
        }
        catch (Exception e) when (StoreErrorMessages.Of(path, e) is { } failure)
        {
            throw failure;
        }
    }
}
