using System.Buffers.Binary;
using System.Security.Cryptography;
using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store;

/// <summary>
/// Owns the store's only writing SQLite connection. Each batch of changes is one transaction, which also deletes a
/// bounded number of messages that are past retention.
/// </summary>
internal sealed class StoreWriter : IDisposable
{
    private readonly string _path;
    private readonly BallastFile _ballast;
    private readonly SqliteStoreConnection _connection;
    private readonly long _pageSize;
    private readonly NodeStateTables _tables;
    private readonly RetentionSweeper _sweeper;
    private readonly MessageTable _messages;
    // unhandled messages deleted to free space since the last write
    private readonly List<SubscriptionMissedMessageCount> _missed = [];
    private readonly long _openCount;
    private long? _next;
    private long _lastVersion;
    private bool _isSynchronous = true;
    private bool _isStale = true;
    private bool _isLoaded; // true after the first write; from then on, deletions are reported

    /// <param name="path">The database file.</param>
    /// <param name="setup">The store options.</param>
    /// <param name="ballast">The file that reserves enough disk space to checkpoint each write.</param>
    /// <param name="next">The minimum expected end of the log, if known.</param>
    public StoreWriter(string path, StoreOpenOptions setup, BallastFile ballast, long? next = null)
    {
        _next = next;
        _path = path;
        _ballast = ballast;
        _connection = new SqliteStoreConnection(path, SqliteOpenMode.ReadWriteCreate);
        try
        {
            // Without this, macOS leaves synced data in the drive's cache.
            _connection.Run("PRAGMA fullfsync = ON");
            if (StoreSchema.IsEmpty(_connection))
            {
                var random = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
                StoreSchema.Create(_connection, random, setup);
            }
            var end = _connection.Run("SELECT first + count FROM messages ORDER BY first DESC LIMIT 1") ?? 0;
            if (next > end) throw FileReplaced();
            StoreSchema.EnableWal(_connection);
            _connection.Run("UPDATE facts SET value = value + 1 WHERE name = 'opened'");
            _openCount = _connection.Fact("opened");
            if (setup.NodeName.Length > 0) _connection.SetFact("node").Set(2, setup.NodeName).Run();
            AddTables();
            _pageSize = _connection.Run("PRAGMA page_size") ?? 0;
            _tables = new NodeStateTables(_connection, setup);
            _sweeper = new RetentionSweeper(_connection, setup, _tables.Subscribers);
            _messages = new MessageTable(_connection, _sweeper);
            _lastVersion = _connection.Cached("PRAGMA data_version").Number() ?? 0;
        }
        catch
        {
            _connection.Dispose();
            throw;
        }
    }

    /// <summary>The end of the log after the last write; null before the first write.</summary>
    public long? Next => _next;

    /// <summary>True if the database is still in place but its WAL has been deleted.</summary>
    public bool IsWalDeleted => !File.Exists($"{_path}-wal") && !_connection.HasMoved();

    /// <summary>The amount by which a checkpoint would extend the database, including the open transaction.</summary>
    public long CheckpointBytes => Math.Max(
        0, ((_connection.Cached("PRAGMA page_count").Number() ?? 0) * _pageSize) - new FileInfo(_path).Length);

    public StoreExtentAndSize Write(WriteBatch writeBatch)
    {
        // Fail if the file was moved or deleted, because SQLite would silently keep writing to it.
        if (_connection.HasMoved()) throw FileReplaced();
        _isLoaded = true;
        if (writeBatch.RequiresSync != _isSynchronous)
        {
            _connection.Run($"PRAGMA synchronous = {(writeBatch.RequiresSync ? "FULL" : "NORMAL")}");
            _isSynchronous = writeBatch.RequiresSync;
        }
        try
        {
            _connection.Cached("BEGIN IMMEDIATE").Run();
            CheckExternalChanges();
            if (_isStale)
            {
                _messages.Refresh();
                _sweeper.Refresh(_messages.Next);
                _tables.Refresh();
            }
            _isStale = true;
            var written = _connection.PagesWritten;
            _tables.Write(writeBatch); // offsets first, so that handled messages do not count as missed
            if (_missed.Count > 0) ForgetHandled(writeBatch.Subscribers);
            var lostBefore = writeBatch.From - writeBatch.Unstored;
            if (writeBatch.Messages.Count > 0 && lostBefore > _messages.End) _tables.Subscribers.OnLost(lostBefore);
            _sweeper.BeginWrite(writeBatch, _messages.Next);
            var groups = _messages.Write(writeBatch);
            _sweeper.Run(writeBatch.At, _messages.Next, groups);
            // Refuse the write unless the ballast reserves enough space to checkpoint it. A WAL that cannot be
            // checkpointed would prevent retention from freeing space.
            if (!_ballast.TryCover(CheckpointBytes))
                throw new SqliteException("There is no space for a checkpoint.", SQLitePCL.raw.SQLITE_FULL);
            _connection.Cached("COMMIT").Run();
            _isStale = false;
            // If a sync was requested but this commit changed no page, make a dummy change. SQLite syncs the WAL,
            // including earlier commits, only when a commit appends to it.
            if (writeBatch.RequiresSync && _connection.PagesWritten == written)
                _connection.Run("INSERT INTO facts VALUES ('syncs', 1) ON CONFLICT DO UPDATE SET value = value + 1");
            _next = _messages.Next;
            SubscriptionMissedMessageCount[] missed = [.. _missed, .. _tables.Subscribers.DrainMissed()];
            _missed.Clear();
            return _sweeper.State(_messages.Next) with
            {
                Missed = missed, WalBytes = new FileInfo($"{_path}-wal").Length,
            };
        }
        finally
        {
            if (_connection.IsInTransaction) _connection.Run("ROLLBACK");
        }
    }

    /// <summary>True if retention can free space after a failed write.</summary>
    public bool CanFreeSpace
    {
        get
        {
            using var snapshot = _connection.Snapshot();
            _messages.Refresh();
            _sweeper.Refresh(_messages.Next);
            return _sweeper.CanFreeSpace;
        }
    }

    /// <summary>
    /// Deletes some eligible messages and returns their space to the file system. Returns false if nothing can be
    /// freed.
    /// </summary>
    public bool FreeSpace()
    {
        try
        {
            // Checkpoint first, which also frees the space of the WAL. While a reader blocks the checkpoint, a deletion
            // would only add to the WAL.
            if (_connection.Run("PRAGMA wal_checkpoint(TRUNCATE)") != 0) return false;
            _connection.Cached("BEGIN IMMEDIATE").Run();
            _isStale = true;
            _messages.Refresh();
            _sweeper.Refresh(_messages.Next);
            _tables.Subscribers.Refresh();
            if (!_sweeper.CanFreeSpace) return false;
            _sweeper.FreeSpace(_messages.Next);
            _connection.Cached("COMMIT").Run();
            if (_isLoaded) _missed.AddRange(_tables.Subscribers.DrainMissed());
            _connection.Run("PRAGMA wal_checkpoint(TRUNCATE)");
            return true;
        }
        finally
        {
            if (_connection.IsInTransaction) _connection.Run("ROLLBACK");
        }
    }

    public void LimitTo(long pages) => _connection.Run($"PRAGMA max_page_count = {pages}");

    public void Dispose()
    {
        try
        {
            // Checkpoint explicitly, so that a copy of the database file alone is complete. SQLite skips its own final
            // checkpoint if a reader is still open.
            _connection.Run("PRAGMA wal_checkpoint(PASSIVE)");
        }
        catch (SqliteException)
        {
            // A failed checkpoint loses nothing: the data is still in the WAL.
        }
        _connection.Dispose();
    }

    /// <summary>
    /// Adds the <see cref="AddedTables"/>. They may take their few pages from the ballast, so that a nearly full disk
    /// does not keep an old file from opening.
    /// </summary>
    private void AddTables()
    {
        try
        {
            AddedTables.Create(_connection);
        }
        catch (SqliteException e) when (StoreErrorMessages.IsDiskFull(e))
        {
            if (!_ballast.Release()) throw;
            AddedTables.Create(_connection);
        }
    }

    /// <summary>
    /// Discards missed-message reports for subscriptions that had in fact handled the deleted messages. Such reports
    /// arise when space is freed before the latest offsets are written.
    /// </summary>
    private void ForgetHandled(IReadOnlyList<SubscriptionOffset> offsets)
    {
        var first = _sweeper.State(_messages.Next).First;
        var handled = offsets.Where(offset => offset.Position >= first || offset.UsedTicks == 0)
            .Select(offset => (offset.Name, offset.Topic)).ToHashSet();
        _missed.RemoveAll(one => handled.Contains((one.Name, one.Topic)));
    }

    /// <summary>Detects changes made by an external tool or by another node.</summary>
    private void CheckExternalChanges()
    {
        var version = _connection.Cached("PRAGMA data_version").Number() ?? 0;
        if (version == _lastVersion) return;
        if (_connection.Fact("opened") != _openCount)
            throw new StoreIOException($"{_path} {SqliteStore.InUse}.");
        (_lastVersion, _isStale) = (version, true);
    }

    private StoreIOException FileReplaced() =>
        new($"{_path} was deleted or replaced while it was in use: start the node again.");
}
