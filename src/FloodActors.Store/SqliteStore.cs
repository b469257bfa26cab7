using FloodActors.Ingest;
using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store;

/// <summary>
/// The SQLite implementation of <see cref="IMessageStore"/>: one file in WAL mode, so that reads never wait for writes.
/// <c>FloodActors</c> loads this type by name and therefore needs SQLite only when a store is configured.
/// </summary>
/// <remarks><para><b>Single writer.</b> A separate <c>-lock</c> file is locked while the store is open. The operating
/// system releases the lock when the process dies, and readers are not blocked. Where locks have no effect, as on some
/// network file systems, a counter that every open increments reveals a second writer at the next write.</para>
/// <para><b>After a failure</b>, the transaction is rolled back and the cached state is reloaded.</para></remarks>
internal sealed class SqliteStore : IMessageStore
{
    // The error codes for a locked file on Windows, Linux and macOS.
    private const int SharingViolation = 32;
    private const int WouldBlock = 11;
    private const int WouldBlockOnMac = 35;

    internal const string Empty = "is empty: no node has written to it yet";
    internal const string InUse =
        "is in use already: use a separate file for each node and each flood (set flood.store.path, or start a .NET "
            + "host with --Flood:Store:Path=data/second.db), and restart a node only after its previous process has "
            + "exited";

    private readonly Lock _writing = new();
    private readonly StoreOpenOptions _setup;
    private readonly string _path;
    private readonly BallastFile _ballast;
    private readonly StoreReader _reader;
    private readonly StoreReader _searcher; // opens its connection at the first search
    private FileStream? _lock;
    private StoreWriter? _writer;
    private bool _isClosed; // the writer was closed after its WAL was deleted

    private SqliteStore(StoreOpenOptions setup)
    {
        (_setup, _path) = (setup, Target(Path.GetFullPath(setup.Path)));
        _ballast = new BallastFile(_path);
        (_reader, _searcher) = (new StoreReader(_path, setup.Decoder), new StoreReader(_path, setup.Decoder));
    }

    /// <summary>Opens or creates the file.</summary>
    /// <exception cref="StoreIOException">The file cannot be used and has not been changed.</exception>
    public static IMessageStore Open(StoreOpenOptions setup)
    {
        var store = new SqliteStore(setup);
        try
        {
            if (setup.ReadOnly) store.OpenToRead();
            else store.OpenToWrite();
            return store;
        }
        catch (Exception e)
        {
            store.Dispose();
            if (StoreErrorMessages.Of(store._path, e) is not { } failure) throw;
            throw failure;
        }
    }

    public string Name => _path;

    public RecoveredState Load()
    {
        var stored = GapDetector.CountUnloaded(LoadTables(), Read);
        return _setup.ReadOnly || _setup.IdMode == 0 ? stored : LogSummary.Load(stored, _setup.Origins, Read);
    }

    private RecoveredState LoadTables() => _reader.Read((connection, messages) =>
    {
        if (_setup.ReadOnly && connection.HasMoved())
            throw new StoreIOException($"{_path} was deleted or replaced while it was read: open it again.");
        using var snapshot = connection.Snapshot();
        var copies = new CopiedRangeTable(connection);
        var oldest = connection.Run("SELECT first FROM messages ORDER BY first LIMIT 1") ?? 0;
        var start = connection.Fact("deleted_before");
        var state = new StoreExtentAndSize(
            connection.Run($"SELECT first FROM messages WHERE first >= {start} ORDER BY first LIMIT 1") ?? 0,
            copies.OldestTicks(connection.Run("SELECT first_ticks FROM messages ORDER BY first LIMIT 1") ?? 0),
            (connection.Run("PRAGMA page_count") * connection.Run("PRAGMA page_size")) ?? 0)
        {
            Missing = connection.Fact("missing"),
            Kept = oldest < start ? (oldest, connection.Fact(KeptMessages.CountFact)) : default,
        };
        var log = (ulong)connection.Fact("log");
        var node = messages.Load(new RecoveredState(log, state, Next: 0), _setup);
        using var name = connection.PrepareOnce("SELECT value FROM facts WHERE name = 'node'");
        if (name.Step()) node = node with { Node = name.Text(0) };
        return _setup.ReadOnly ? node : NodeStateTables.Load(connection, node, _setup.Decoder);
    });

    public LogRangePage Read(LogRangeQuery query) =>
        (query.IsSearch ? _searcher : _reader).Read((_, messages) => messages.Read(query));

    // Backups and checks use their own connections, so that they do not block reads.
    public void CopyTo(string path)
    {
        try
        {
            OnlineBackup.Write(_path, path);
        }
        catch (Exception e) when (StoreErrorMessages.Of(IsAboutSource(e) ? _path : path, e) is { } failure)
        {
            throw failure;
        }

        static bool IsAboutSource(Exception e) =>
            e is StoreIOException or SqliteException { SqliteErrorCode: SQLitePCL.raw.SQLITE_CORRUPT };
    }

    public IReadOnlyList<string> Check()
    {
        try
        {
            return ReadOnlyConnection.Read(_path, IntegrityCheck.Run);
        }
        catch (Exception e) when (StoreErrorMessages.Of(_path, e) is { } failure)
        {
            throw failure;
        }
    }

    public StoreExtentAndSize Write(WriteBatch writeBatch)
    {
        lock (_writing)
        {
            ObjectDisposedException.ThrowIf(_writer is null, this);
            try
            {
                if (_isClosed || _writer.IsWalDeleted) Reopen();
                try
                {
                    return _writer.Write(writeBatch);
                }
                catch (SqliteException e) when (StoreErrorMessages.IsDiskFull(e))
                {
                    // The disk is full. Delete the ballast file, which reserves emergency disk space, and retry. Do so
                    // only if space can be recovered: by deleting old messages, or by checkpointing a large WAL, which
                    // a grown ballast file indicates.
                    if (!_ballast.HasGrown && !_writer.CanFreeSpace) throw;
                    _ballast.Release();
                    FreeSpace();
                    return _writer.Write(writeBatch);
                }
            }
            catch (Exception e) when (StoreErrorMessages.Of(_path, e) is { } failure)
            {
                throw failure;
            }
        }
    }

    public void Dispose()
    {
        _searcher.Dispose();
        _reader.Dispose();
        lock (_writing)
        {
            if (!_isClosed) _writer?.Dispose();
            _writer = null;
            _lock?.Dispose();
            _lock = null;
        }
    }

    /// <summary>
    /// Reopens the store after another program has deleted its WAL. No data is lost, but this process would otherwise
    /// keep writing to an unlinked file.
    /// <para>
    /// This can happen on POSIX systems. Closing any other handle to the database, as <c>File.Copy</c> does, drops this
    /// process's SQLite locks. The next tool that opens the file then considers itself the only user, checkpoints the
    /// WAL and deletes it.
    /// </para>
    /// </summary>
    private void Reopen()
    {
        var next = _writer!.Next;
        _searcher.WhileClosed(() => _reader.WhileClosed(() =>
        {
            if (!_isClosed) _writer.Dispose();
            _isClosed = true;
            _writer = new StoreWriter(_path, _setup, _ballast, next);
            _isClosed = false;
            _reader.Open();
        }));
    }

    private StoreIOException Refused(string defect) => new($"{_path} {defect}.");

    private void OpenToRead()
    {
        if (Directory.Exists(_path)) throw Refused("is a folder: specify a file in it");
        if (!File.Exists(_path)) throw Refused("does not exist: check the path");
        if (IsEmpty()) throw Refused(Empty);
        _reader.Open();
    }

    private void OpenToWrite()
    {
        if (Directory.Exists(_path) || Path.EndsInDirectorySeparator(_path))
            throw Refused("is a folder: specify a file in it");
        var folder = Path.GetDirectoryName(_path)!;
        for (var part = folder; part is not null && !Directory.Exists(part); part = Path.GetDirectoryName(part))
            if (File.Exists(part)) throw Refused($"cannot be created, because {part} is a file and not a folder");
        Directory.CreateDirectory(folder);
        CheckBeforeWriting();
        try
        {
            _lock = Create($"{_path}-lock");
        }
        catch (IOException e) when ((e.HResult & 0xFFFF) is SharingViolation or WouldBlock or WouldBlockOnMac)
        {
            throw new StoreIOException($"{_path} {InUse}.", e);
        }
        // Check again: another node may have written to the file before the lock was acquired.
        CheckBeforeWriting();
        // Create the file with owner-only permissions, because SQLite would make it world-readable. The WAL and its
        // index inherit these permissions.
        if (!File.Exists(_path)) Create(_path).Dispose();
        SyncSidecarPermissions();
        try
        {
            _writer = new StoreWriter(_path, _setup, _ballast);
        }
        catch (SqliteException e) when (StoreErrorMessages.IsDiskFull(e))
        {
            if (!_ballast.Release()) throw;
            _writer = new StoreWriter(_path, _setup, _ballast);
            if (!FreeSpace()) throw;
        }
        _ballast.TryAllocate(_writer.CheckpointBytes);
        _reader.Open();
    }

    /// <summary>
    /// Frees disk space after the ballast file, which reserves emergency space, was deleted. Checkpoints the WAL and
    /// deletes messages that are past retention until that file can be allocated again.
    /// <para>The reserved space is never used for new data.</para>
    /// </summary>
    /// <returns>True if messages were deleted and the emergency space is fully reserved again.</returns>
    private bool FreeSpace()
    {
        var hasFreedSpace = false;
        while (_writer!.FreeSpace())
        {
            hasFreedSpace = true;
            if (_ballast.TryAllocate(_writer.CheckpointBytes)) return true;
        }
        if (_ballast.TryAllocate(_writer.CheckpointBytes)) return hasFreedSpace;
        _ballast.TryAllocateForCheckpoint(_writer.CheckpointBytes);
        return false;
    }

    /// <summary>
    /// Applies the database's current permissions to WAL and <c>-shm</c> files left by a killed process.
    /// </summary>
    private void SyncSidecarPermissions()
    {
        if (OperatingSystem.IsWindows()) return;
        var mode = File.GetUnixFileMode(_path);
        foreach (var sidecar in new[] { $"{_path}-wal", $"{_path}-shm" })
        {
            if (!File.Exists(sidecar) || File.GetUnixFileMode(sidecar) == mode) continue;
            try
            {
                File.SetUnixFileMode(sidecar, mode);
            }
            catch (UnauthorizedAccessException)
            {
                // Another user owns the file. SQLite reports whether it is usable.
            }
        }
    }

    /// <summary>
    /// Opens a file exclusively. A new file gets owner-only permissions, because a store holds every node's messages.
    /// </summary>
    internal static FileStream Create(string path)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options);
    }

    /// <summary>
    /// Resolves symbolic links. SQLite puts the WAL next to the target, and two links to one file must share one lock.
    /// </summary>
    private static string Target(string path)
    {
        try
        {
            return File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return path; // the file does not exist yet, or opening it will report the error
        }
    }

    /// <summary>
    /// Returns true if the file's length is zero. A named pipe also counts as empty, which keeps SQLite from blocking
    /// on it forever.
    /// </summary>
    private bool IsEmpty() => new FileInfo(_path).Length == 0;

    /// <summary>
    /// Checks that this node can use an existing file, without creating WAL or lock files next to it.
    /// </summary>
    private void CheckBeforeWriting()
    {
        if (!File.Exists(_path)) return;
        if (IsEmpty())
        {
            using var file = new FileStream(_path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
            if (!file.CanSeek) throw Refused("is a pipe: specify a file");
            return;
        }
        if (ReadOnlyConnection.Read(_path, MismatchOf) is { } mismatch) throw Refused(mismatch);
    }

    /// <summary>Describes why this node cannot write to the file; null if it can.</summary>
    private string? MismatchOf(SqliteStoreConnection connection)
    {
        if (StoreSchema.DefectOf(connection) is { } defect) return defect;
        if (StoreSchema.IsEmpty(connection)) return null;
        using var fact = connection.PrepareOnce("SELECT value FROM facts WHERE name = ?");
        if (fact.Set(1, "id_mode").Number() is { } mode && mode != _setup.IdMode)
        {
            return $"was written with message-id = {NameOf(mode)}, and this node has {NameOf(_setup.IdMode)}: set it "
                + "back, or use another file";
        }
        if (_setup.NodeName.Length == 0 || !fact.Set(1, "node").Step()) return null;
        return fact.Text(0) is var owner && owner != _setup.NodeName
            ? $"is the store of the node '{owner}', and this one is '{_setup.NodeName}': set the name back, or "
                + "use another file"
            : null;

        static string NameOf(long mode) => mode switch
        {
            0 => "sequence",
            1 => "content",
            _ => "content and content-hash = sha256",
        };
    }

    /// <summary>For tests: simulates a disk that is full when the file reaches this many pages.</summary>
    internal void LimitTo(long pages) => _writer!.LimitTo(pages);
}
