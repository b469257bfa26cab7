using FloodActors.Presence;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Detects, for one run of the relay, that an instance of another flood writes to the outbox.</summary>
/// <remarks>
/// An instance names itself in its rows once it takes part in the relay's task. A row is foreign if this flood has not
/// known that instance during the run. The rows that the run finds at its start are not checked, because a flood that
/// replaces another must take them over.
/// </remarks>
/// <param name="presence">The nodes of this flood.</param>
/// <param name="self">The local node's incarnation.</param>
/// <param name="clock">The clock for <see cref="ContestPeriod"/>.</param>
/// <param name="name">The context's name.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed class ForeignRowDetector(
    PresenceService presence, ulong self, TimeProvider clock, string name, ILogger logger)
{
    /// <summary>How long after its last row another flood is assumed to use the database.</summary>
    internal static readonly TimeSpan ContestPeriod = TimeSpan.FromMinutes(5);

    private readonly long _startedAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly HashSet<ulong> _knownWriters = [WriterOf(self)];
    private Task _presenceChanged = Task.CompletedTask;
    private ForeignRow? _latest;

    /// <summary>True while another flood uses the database. Any thread may read it.</summary>
    public bool IsContested => _latest is { } latest && clock.GetElapsedTime(latest.Timestamp) < ContestPeriod;

    /// <summary>Records the flood's nodes. Call it for every batch, because a node may leave before its rows.</summary>
    public void ObserveNodes()
    {
        if (!_presenceChanged.IsCompleted) return;
        _presenceChanged = presence.Changed;
        _knownWriters.UnionWith(presence.Incarnations().Advertised);
        // The writer was on the other side of a network partition.
        if (_latest is { } latest && _knownWriters.Contains(latest.Writer)) _latest = null;
    }

    /// <summary>Checks rows that were committed after the run had reached the end of the table.</summary>
    public void CheckNewRows(List<FloodOutboxMessage> rows)
    {
        if (rows.Select(ForeignWriterOf).FirstOrDefault(writer => writer is not null) is not { } foreign) return;
        if (!IsContested) logger.Contested(name);
        _latest = new ForeignRow(foreign, clock.GetTimestamp());
    }

    /// <summary>True if a row must stay in the table for the relay of the flood that has written it.</summary>
    public bool MustLeave(FloodOutboxMessage row) => IsContested && ForeignWriterOf(row) is not null;

    private static ulong WriterOf(ulong incarnation) => PresenceService.WriterOf(new MessageId(incarnation, 0));

    /// <summary>
    /// Returns the writer of a foreign row, or null. A row that was created before this run is not foreign, although it
    /// can appear later, as when the database is restored.
    /// </summary>
    private ulong? ForeignWriterOf(FloodOutboxMessage row) =>
        row.CreatedAtUnixMs >= _startedAtUnixMs && MessageHeader.OutboxWriterOf(row.Header) is { } incarnation
            && !_knownWriters.Contains(WriterOf(incarnation)) ? WriterOf(incarnation) : null;

    private sealed record ForeignRow(ulong Writer, long Timestamp);
}
