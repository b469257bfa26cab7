using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Encodes the fact <c>departure</c>: one byte for <see cref="DepartureRecord.SharesWork"/> or
/// <see cref="DepartureRecord.WasLast"/>, and then each worker's log id and length-prefixed name.
/// </summary>
internal static class DepartureRecordCodec
{
    private const byte WasLast = 2;

    public static byte[] Encode(DepartureRecord departure)
    {
        if (departure.WasLast) return [WasLast];
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(departure.SharesWork);
        foreach (var (log, name) in departure.Workers)
        {
            writer.Write(log);
            writer.Write(name);
        }
        return bytes.ToArray();
    }

    /// <exception cref="StoreIOException">The bytes are not a result of <see cref="Encode"/>.</exception>
    public static DepartureRecord Decode(byte[]? bytes)
    {
        if (bytes is null) return DepartureRecord.None;
        if (bytes is [WasLast]) return DepartureRecord.Last;
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            var (sharesWork, workers) = (reader.ReadBoolean(), new List<RemainingWorker>());
            while (reader.BaseStream.Position < bytes.Length)
                workers.Add(new RemainingWorker(reader.ReadUInt64(), reader.ReadString()));
            return new DepartureRecord(workers, sharesWork);
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            throw new StoreIOException("The record of the node's last departure is damaged.", e);
        }
    }
}
