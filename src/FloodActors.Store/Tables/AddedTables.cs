namespace FloodActors.Store;

/// <summary>
/// The tables and the column that were added to format 1 without a new format number. Earlier builds created them on
/// first use or not at all, so a file can lack any of them. Every connection deals with that when it opens.
/// </summary>
internal static class AddedTables
{
    private static readonly (string Name, string Definition)[] s_tables =
    [
        ("message_numbers", "(first INTEGER PRIMARY KEY, numbers BLOB NOT NULL)"),
        ("copied_ranges",
            """
            (first INTEGER PRIMARY KEY, end INTEGER NOT NULL, published INTEGER NOT NULL,
                oldest_ticks INTEGER NOT NULL, due INTEGER)
            """),
        ("log_summary", "(id INTEGER PRIMARY KEY, snapshot BLOB NOT NULL)"),
        ("scheduled",
            "(change INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE, id BLOB NOT NULL, record BLOB NOT NULL)"),
        ("past_removals",
            """
            (key BLOB PRIMARY KEY, version INTEGER NOT NULL, author INTEGER NOT NULL, name TEXT NOT NULL,
                stream TEXT NOT NULL) WITHOUT ROWID
            """),
        ("set_aside",
            """
            (number INTEGER PRIMARY KEY, name TEXT NOT NULL, topic TEXT NOT NULL, position INTEGER NOT NULL,
                key TEXT NOT NULL, cause INTEGER NOT NULL, attempts INTEGER NOT NULL, ticks INTEGER NOT NULL,
                last_ticks INTEGER, reason TEXT NOT NULL, id BLOB NOT NULL, record BLOB NOT NULL,
                UNIQUE (name, topic, position, key))
            """),
        ("missed",
            """
            (name TEXT NOT NULL, topic TEXT NOT NULL, count INTEGER NOT NULL, PRIMARY KEY (name, topic)) WITHOUT ROWID
            """),
        ("postponed",
            """
            (name TEXT NOT NULL, topic TEXT NOT NULL, position INTEGER NOT NULL, bytes INTEGER NOT NULL,
                state TEXT NOT NULL, id BLOB NOT NULL, record BLOB NOT NULL, UNIQUE (name, topic, position))
            """),
    ];

    /// <summary>Adds what the file lacks, in one transaction. A complete file is not written to.</summary>
    public static void Create(SqliteStoreConnection connection)
    {
        try
        {
            connection.Run("BEGIN IMMEDIATE");
            foreach (var (name, definition) in s_tables)
                connection.Run($"CREATE TABLE IF NOT EXISTS {name} {definition}");
            connection.Run("CREATE INDEX IF NOT EXISTS copied_ranges_published ON copied_ranges (published)");
            connection.Run("CREATE INDEX IF NOT EXISTS copied_ranges_due ON copied_ranges (due)");
            connection.Run(
                "CREATE TRIGGER IF NOT EXISTS delete_message_numbers AFTER DELETE ON messages "
                + "BEGIN DELETE FROM message_numbers WHERE first = old.first; END");
            if (LacksLastTicks(connection)) connection.Run("ALTER TABLE set_aside ADD COLUMN last_ticks INTEGER");
            connection.Run("COMMIT");
        }
        finally
        {
            if (connection.IsInTransaction) connection.Run("ROLLBACK");
        }
    }

    /// <summary>
    /// Gives a connection empty temporary tables for those that the file lacks, and a view for the column. The file is
    /// not changed. Returns true if anything was lacking.
    /// </summary>
    public static bool CreateStandIns(SqliteStoreConnection connection)
    {
        var lacking = s_tables.Where(table => !HasTable(connection, table.Name)).ToList();
        foreach (var (name, definition) in lacking)
            connection.Run($"CREATE TEMP TABLE IF NOT EXISTS {name} {definition}");
        if (!LacksLastTicks(connection)) return lacking.Count > 0;
        connection.Run("CREATE TEMP VIEW set_aside AS SELECT *, NULL AS last_ticks FROM main.set_aside");
        return true;
    }

    public static bool HasTable(SqliteStoreConnection connection, string name) =>
        connection.Run($"SELECT 1 FROM main.sqlite_schema WHERE name = '{name}'") is not null;

    private static bool LacksLastTicks(SqliteStoreConnection connection) =>
        connection.Run("SELECT 1 FROM pragma_table_info('set_aside') WHERE name = 'last_ticks'") is null;
}
