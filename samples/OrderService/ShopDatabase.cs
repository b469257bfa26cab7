using Microsoft.Data.Sqlite;

namespace OrderService;

/// <summary>The application's database, which all instances share. SQLite stands in for a database server.</summary>
public sealed class ShopDatabase
{
    private readonly string _connectionString;

    public ShopDatabase(string file)
    {
        _connectionString = new SqliteConnectionStringBuilder { DataSource = file, Pooling = false }.ToString();
        Execute("""
            CREATE TABLE IF NOT EXISTS prices (product TEXT PRIMARY KEY, cents INTEGER NOT NULL);
            CREATE TABLE IF NOT EXISTS invoices (order_id INTEGER PRIMARY KEY, customer TEXT, cents INTEGER);
            CREATE TABLE IF NOT EXISTS ledger (order_id INTEGER, kind TEXT, cents INTEGER, UNIQUE (order_id, kind));
            """);
    }

    public long? GetPrice(string product) => (long?)Execute("SELECT cents FROM prices WHERE product = $0", product);

    public void SetPrice(string product, long cents) => Execute("REPLACE INTO prices VALUES ($0, $1)", product, cents);

    /// <summary>Writes an invoice unless the order has one. Delivery is at least once, so orders can repeat.</summary>
    public void AddInvoice(Order order, long cents) =>
        Execute("INSERT INTO invoices VALUES ($0, $1, $2) ON CONFLICT DO NOTHING", order.Id, order.Customer, cents);

    public long CountInvoices() => (long)Execute("SELECT count(*) FROM invoices")!;

    /// <summary>Books an amount unless the order already has an entry of that kind.</summary>
    public void AddLedgerEntry(int orderId, string kind, long cents) =>
        Execute("INSERT INTO ledger VALUES ($0, $1, $2) ON CONFLICT DO NOTHING", orderId, kind, cents);

    public long SumLedger() => (long)Execute("SELECT coalesce(sum(cents), 0) FROM ledger")!;

    private object? Execute(string sql, params object[] values)
    {
        using var connection = new SqliteConnection(_connectionString);
        connection.Open();
        using var command = new SqliteCommand(sql, connection);
        for (var i = 0; i < values.Length; i++) command.Parameters.AddWithValue($"${i}", values[i]);
        return command.ExecuteScalar();
    }
}
