using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace FloodActors.Store;

/// <summary>A SQLite connection that owns its prepared statements.</summary>
internal sealed partial class SqliteStoreConnection : IDisposable
{
    private const int HasMovedCode = 20; // SQLITE_FCNTL_HAS_MOVED
    private const string Library = "e_sqlite3";

    private readonly SqliteConnection _connection;
    private readonly List<PreparedSqliteStatement> _statements = [];
    private readonly Dictionary<string, PreparedSqliteStatement> _cached = [];

    /// <param name="source">The file path or URI.</param>
    /// <param name="mode">The access mode.</param>
    public SqliteStoreConnection(string source, SqliteOpenMode mode)
    {
        // Pooling would keep the file open after disposal.
        var text = new SqliteConnectionStringBuilder { DataSource = source, Mode = mode, Pooling = false };
        _connection = new SqliteConnection(text.ToString());
        _connection.Open();
        // Wait up to five seconds for a lock, because an external tool may lock the file briefly.
        _ = raw.sqlite3_busy_timeout(Handle, 5000);
        // Keep temporary data in memory, because a container may have no temporary directory.
        Run("PRAGMA temp_store = MEMORY");
    }

    public bool IsInTransaction => raw.sqlite3_get_autocommit(Handle) == 0;

    /// <summary>The number of pages that this connection has written to the WAL.</summary>
    public int PagesWritten
    {
        get
        {
            var result = raw.sqlite3_db_status(
                Handle, raw.SQLITE_DBSTATUS_CACHE_WRITE, out var pages, out _, resetFlg: 0);
            SqliteException.ThrowExceptionForRC(result, Handle);
            return pages;
        }
    }

    public sqlite3 Handle => _connection.Handle!;

    /// <summary>Prepares a statement that is disposed with the connection.</summary>
    public PreparedSqliteStatement Prepare(string sql)
    {
        var statement = PreparedSqliteStatement.Prepare(Handle, sql);
        _statements.Add(statement);
        return statement;
    }

    /// <summary>
    /// Returns the connection's statement for a constant SQL text, and prepares it at first use. All callers share the
    /// statement, so each must run it to its end; use <see cref="Prepare"/> to step through rows.
    /// </summary>
    public PreparedSqliteStatement Cached(string sql) =>
        _cached.TryGetValue(sql, out var statement) ? statement : _cached[sql] = Prepare(sql);

    /// <summary>Prepares a statement that the caller must dispose.</summary>
    public PreparedSqliteStatement PrepareOnce(string sql) => PreparedSqliteStatement.Prepare(Handle, sql);

    /// <summary>Executes a statement and returns the integer in its first row, if any.</summary>
    public long? Run(string sql)
    {
        using var statement = PrepareOnce(sql);
        return statement.Number();
    }

    /// <summary>Returns an integer from the key-value table <c>facts</c>, or zero if it is absent.</summary>
    public long Fact(string name) => Cached("SELECT value FROM facts WHERE name = ?").Set(1, name).Number() ?? 0;

    /// <summary>Returns a blob from the key-value table <c>facts</c>, or null if it is absent.</summary>
    public byte[]? BlobFact(string name)
    {
        using var row = PrepareOnce("SELECT value FROM facts WHERE name = ?");
        return row.Set(1, name).Step() ? row.Bytes(0).ToArray() : null;
    }

    /// <summary>Returns the statement that sets a fact. Bind the value as parameter 2.</summary>
    public PreparedSqliteStatement SetFact(string name) =>
        Cached("INSERT OR REPLACE INTO facts VALUES (?, ?)").Set(1, name);

    /// <summary>Starts a read transaction. Statements see a consistent snapshot until the result is disposed.</summary>
    public IDisposable Snapshot()
    {
        Run("BEGIN");
        return new SnapshotScope(this);
    }

    /// <summary>
    /// Returns true if the file was moved or deleted after it was opened. Windows does not allow this for an open file.
    /// </summary>
    public bool HasMoved()
    {
        var moved = 0;
        // Make the native call only if the loaded SQLite is e_sqlite3. If the application uses another build, its
        // handle is not valid in this library.
        return !OperatingSystem.IsWindows() && raw.GetNativeLibraryName() == Library
            && FileControl(Handle.DangerousGetHandle(), null, HasMovedCode, ref moved) == raw.SQLITE_OK && moved != 0;
    }

    public void Dispose()
    {
        foreach (var statement in _statements) statement.Dispose();
        _connection.Dispose();
    }

    private sealed class SnapshotScope(SqliteStoreConnection connection) : IDisposable
    {
        public void Dispose() => connection.Run("ROLLBACK");
    }

    [LibraryImport(Library, EntryPoint = "sqlite3_file_control", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int FileControl(nint database, string? name, int code, ref int result);
}
