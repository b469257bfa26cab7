using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>The schema of file format 1, which every later release must be able to open.</summary>
internal static class StoreSchema
{
    /// <summary>Incremented when earlier releases can no longer read or write the file.</summary>
    public const int Version = 1;

    /// <summary>The SQLite application id, "FLOD" in ASCII.</summary>
    public const int Application = 0x464C4F44;

    /// <summary>
    /// <code>
    /// facts        key-value metadata of the node and its log; unknown keys are ignored
    /// messages     one row per group: first position, count, times in UTC ticks, newline-separated topics (NULL
    ///              if there are too many) and the encoded messages: see <see cref="Storage.MessageGroupWriter"/>
    /// message_numbers  the origins' numbers of a row of messages, if known: see <see cref="MessageRowWriter"/>
    /// copied_ranges  the rows of messages that were old on arrival: see <see cref="CopiedRangeTable"/>
    /// log_summary  one snapshot of the <see cref="Storage.LogSummary"/>
    /// earlier_ids  ids of deleted messages that are still in the deduplication window
    /// keys         the latest value of each key, encoded as a group of one message
    /// scheduled    scheduled messages, in the format of keys: see <see cref="KeyedValueTables"/>
    /// origins      in sequence id mode, the ranges seen from each origin, as varints: first, last, count received
    /// lives        log epochs: first position and incarnation
    /// places       replication checkpoints in peers' logs
    /// subscribers  offsets of durable subscriptions; an empty topic means all topics
    /// set_aside    dead-letter queues: see <see cref="SubscriberTables"/>
    /// past_removals  evicted tombstones: see <see cref="EvictedTombstoneTable"/>
    /// missed       how many unhandled messages retention has deleted, for each durable subscription
    /// postponed    copies of postponed messages: see <see cref="PostponedTable"/>
    /// </code>
    /// `changed` is a write counter that orders rows by their last update. See also <see cref="AddedTables"/>.
    /// </summary>
    private static readonly string[] s_tables =
    [
        "CREATE TABLE facts (name TEXT PRIMARY KEY, value) WITHOUT ROWID",
        """
        CREATE TABLE messages (
            first INTEGER PRIMARY KEY, count INTEGER NOT NULL, first_ticks INTEGER NOT NULL,
            last_ticks INTEGER NOT NULL, topics TEXT, ids BLOB NOT NULL, records BLOB NOT NULL)
        """,
        "CREATE TABLE earlier_ids (first INTEGER PRIMARY KEY, ids BLOB NOT NULL)",
        """
        CREATE TABLE keys (
            change INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE, id BLOB NOT NULL, record BLOB NOT NULL)
        """,
        "CREATE TABLE lives (first INTEGER PRIMARY KEY, life INTEGER NOT NULL)",
        "CREATE TABLE origins (origin INTEGER PRIMARY KEY, changed INTEGER NOT NULL, numbers BLOB NOT NULL)",
        """
        CREATE TABLE places (
            log INTEGER PRIMARY KEY, changed INTEGER NOT NULL, life INTEGER NOT NULL, position INTEGER NOT NULL)
        """,
        """
        CREATE TABLE subscribers (
            name TEXT NOT NULL, topic TEXT NOT NULL, position INTEGER NOT NULL, key_change INTEGER NOT NULL,
            used_ticks INTEGER NOT NULL, PRIMARY KEY (name, topic)) WITHOUT ROWID
        """,
    ];

    /// <summary>
    /// Describes why the file cannot be used, as a phrase that follows the file name; null if the file is usable.
    /// </summary>
    public static string? DefectOf(SqliteStoreConnection connection)
    {
        var application = connection.Run("PRAGMA application_id");
        var version = connection.Run("PRAGMA user_version");
        if (application != Application)
            return IsEmpty(connection) ? null : "is a database of another program: use another file";
        return version > Version
            ? $"was written by a later release (format {version}; this one reads up to {Version}): use that release, "
                + "or use another file"
            : null;
    }

    /// <summary>
    /// Returns true if the file has no schema, including when the process was killed while creating it.
    /// </summary>
    public static bool IsEmpty(SqliteStoreConnection connection) =>
        connection.Run("PRAGMA application_id") == 0 && connection.Run("PRAGMA user_version") == 0
            && connection.Run("SELECT count(*) FROM sqlite_schema") == 0;

    /// <summary>
    /// Enables WAL mode, so that the file can be read during writes. The mode is persistent, but a tool may have
    /// changed it.
    /// </summary>
    public static void EnableWal(SqliteStoreConnection connection)
    {
        using var mode = connection.PrepareOnce("PRAGMA journal_mode = WAL");
        if (!mode.Step() || mode.Text(0) != "wal")
            throw new IOException("its file system does not support SQLite's write-ahead log: use a local disk");
        mode.Reset();
        // Truncate the WAL to 16 MiB after a checkpoint. Otherwise it would stay as large as its largest write ever
        // made it.
        connection.Run("PRAGMA journal_size_limit = 16777216");
        // Checkpoint every 4 MiB, whatever the page size, so that frequently written pages reach the database only
        // once.
        connection.Run($"PRAGMA wal_autocheckpoint = {(4 << 20) / connection.Run("PRAGMA page_size")}");
    }

    /// <summary>Creates the tables.</summary>
    /// <param name="connection">A connection to an empty file.</param>
    /// <param name="log">The log id.</param>
    /// <param name="setup">The store options.</param>
    public static void Create(SqliteStoreConnection connection, ulong log, StoreOpenOptions setup)
    {
        // Use 1 KiB pages to limit disk wear, because even a single message writes a whole page. Large pages would
        // halve SQLite's time, but only for large groups. A store limited to more than 1 TiB gets 8 KiB pages, because
        // a file has at most 2^32 pages. This pragma must come first, because the next one fixes the page size.
        connection.Run($"PRAGMA page_size = {(setup.KeepBytes is > 1L << 40 and < long.MaxValue ? 8192 : 1024)}");
        // The file can shrink later only if this is enabled before any table exists.
        connection.Run("PRAGMA auto_vacuum = INCREMENTAL");
        EnableWal(connection);
        connection.Run("BEGIN IMMEDIATE");
        foreach (var table in s_tables) connection.Run(table);
        connection.Run($"INSERT INTO facts VALUES ('log', {(long)log}), ('id_mode', {setup.IdMode}), ('opened', 0)");
        connection.Run($"PRAGMA application_id = {Application}");
        connection.Run($"PRAGMA user_version = {Version}");
        connection.Run("COMMIT");
    }
}
