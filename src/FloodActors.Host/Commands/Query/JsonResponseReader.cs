namespace FloodActors.Host.Commands;

/// <summary>Reads a node's response to a query.</summary>
internal static class JsonResponseReader
{
    /// <summary>How long a node may send nothing. A large response may take longer in total.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Reads a stream to its end.</summary>
    /// <exception cref="OperationCanceledException">The node stalled, or the read was cancelled.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream stream, CancellationToken cancellation = default)
    {
        using var stalled = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var bytes = new MemoryStream();
        var buffer = new byte[64 << 10];
        for (var read = -1; read != 0; bytes.Write(buffer, 0, read))
        {
            stalled.CancelAfter(Timeout);
            read = await stream.ReadAsync(buffer, stalled.Token);
        }
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }
}
