using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>One reading connection of a <see cref="SqliteStore"/>. It serves one read at a time.</summary>
internal sealed class StoreReader(string path, IPayloadDecoder? decoder) : IDisposable
{
    private readonly Lock _reading = new();
    private ReadOnlyConnection? _connection;
    private (SqliteStoreConnection Connection, MessageReader Reader)? _messages;
    private bool _isDisposed;

    /// <summary>Opens the connection before the first read needs it, so that an unusable file throws here.</summary>
    public void Open()
    {
        lock (_reading) ReadOnlyConnection.Read(path, ref _connection, MessageReaderOf);
    }

    /// <exception cref="StoreIOException">The read has failed.</exception>
    public T Read<T>(Func<SqliteStoreConnection, MessageReader, T> read)
    {
        lock (_reading)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(SqliteStore));
            try
            {
                return ReadOnlyConnection.Read(
                    path, ref _connection, connection => read(connection, MessageReaderOf(connection)));
            }
            catch (Exception e) when (StoreErrorMessages.Of(path, e) is { } failure)
            {
                throw failure;
            }
        }
    }

    /// <summary>Closes the connection, and runs an action before any read can open it again.</summary>
    public void WhileClosed(Action action)
    {
        lock (_reading)
        {
            _connection?.Dispose();
            (_connection, _messages) = (null, null);
            action();
        }
    }

    public void Dispose() => WhileClosed(() => _isDisposed = true);

    /// <summary>Returns the reader for a connection. The first call for a connection validates the schema.</summary>
    private MessageReader MessageReaderOf(SqliteStoreConnection connection)
    {
        if (_messages is { } known && known.Connection == connection) return known.Reader;
        if ((StoreSchema.DefectOf(connection) ?? (StoreSchema.IsEmpty(connection) ? SqliteStore.Empty : null))
            is { } defect) throw new StoreIOException($"{path} {defect}.");
        _messages = (connection, new MessageReader(connection, decoder));
        return _messages.Value.Reader;
    }
}
