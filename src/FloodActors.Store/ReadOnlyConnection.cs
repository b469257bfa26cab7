using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store;

/// <summary>A connection that reads a store without creating any file next to it.</summary>
/// <remarks>
/// SQLite creates a WAL and its index even for a read-only connection, unless the file is opened as immutable. A store
/// without a WAL has no writer and is therefore opened as immutable. SQLite then takes no locks, so a node may start
/// and change the file during a read. Such reads are optimistic: a result or an error counts only if
/// <see cref="IsStale"/> is still false afterwards.
/// </remarks>
internal sealed class ReadOnlyConnection : IDisposable
{
    /// <summary>
    /// How often a read is attempted when a writer interferes. A read fails again only if a writer both starts and
    /// stops during it, so a few attempts are enough.
    /// </summary>
    private const int MaxAttempts = 5;

    private readonly string _path;
    private readonly (DateTime Modified, long Length)? _immutableVersion;
    private bool _isPrepared;
    private long? _standInSchemaVersion; // the file's schema version, if the connection has stand-ins for tables

    /// <param name="path">The full path of the store.</param>
    public ReadOnlyConnection(string path)
    {
        _path = path;
        var version = VersionOf(path);
        if (!HasWal) _immutableVersion = version;
        Connection =
            new SqliteStoreConnection(_immutableVersion is null ? path : ImmutableUriOf(path), SqliteOpenMode.ReadOnly);
    }

    public SqliteStoreConnection Connection { get; }

    /// <summary>
    /// True if the file was opened as immutable, and a writer has opened it since. Also true if a writer may have
    /// created a table that a stand-in hides.
    /// </summary>
    /// <remarks>The WAL is tested first, because a writer changes the file before it deletes the WAL.</remarks>
    public bool IsStale => _immutableVersion is { } version
        ? HasWal || (VersionOf(_path) != version && !Connection.HasMoved())
        : _standInSchemaVersion is { } schema && SchemaVersion != schema;

    private long? SchemaVersion => Connection.Run("PRAGMA main.schema_version");

    private bool HasWal => File.Exists($"{_path}-wal");

    /// <summary>Runs a read on a new connection, and repeats it if a writer has interfered.</summary>
    public static T Read<T>(string path, Func<SqliteStoreConnection, T> read)
    {
        ReadOnlyConnection? connection = null;
        try
        {
            return Read(path, ref connection, read);
        }
        finally
        {
            connection?.Dispose();
        }
    }

    /// <summary>Runs a read on a connection that the caller keeps. A null or stale connection is replaced.</summary>
    public static T Read<T>(string path, ref ReadOnlyConnection? connection, Func<SqliteStoreConnection, T> read)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (connection is null || connection.IsStale)
            {
                var fresh = new ReadOnlyConnection(path);
                connection?.Dispose();
                connection = fresh;
            }
            try
            {
                connection.Prepare();
                var result = read(connection.Connection);
                if (!connection.IsStale) return result;
            }
            catch (Exception e) when (e is SqliteException or StoreIOException && connection.IsStale)
            {
                // Retry. A writer changed the file during the read, so the error is not real corruption.
            }
        }
        throw new StoreIOException($"{path} kept changing while it was read: try again when its node has started.");
    }

    public void Dispose() => Connection.Dispose();

    private void Prepare()
    {
        if (_isPrepared) return;
        _standInSchemaVersion = SchemaVersion;
        if (!AddedTables.CreateStandIns(Connection)) _standInSchemaVersion = null;
        _isPrepared = true;
    }

    private static (DateTime, long) VersionOf(string path) =>
        new FileInfo(path) is { Exists: true } file ? (file.LastWriteTimeUtc, file.Length) : default;

    /// <summary>Builds a SQLite URI. <see cref="Uri"/> is unsuitable, because it unescapes <c>%41</c>.</summary>
    private static string ImmutableUriOf(string path)
    {
        var escaped = path.Replace(Path.DirectorySeparatorChar, '/')
            .Replace("%", "%25", StringComparison.Ordinal)
            .Replace("?", "%3F", StringComparison.Ordinal)
            .Replace("#", "%23", StringComparison.Ordinal);
        return $"file://{(escaped.StartsWith('/') ? "" : "/")}{escaped}?immutable=1";
    }
}
