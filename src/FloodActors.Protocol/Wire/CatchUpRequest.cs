namespace FloodActors.Wire;

/// <summary>Consecutive message numbers of one origin. The default value is empty.</summary>
/// <param name="Last">The highest number.</param>
/// <param name="Count">How many numbers the run has.</param>
internal readonly record struct NumberRun(long Last, long Count)
{
    public bool Contains(long number) => number > 0 && number <= Last && number > Last - Count;

    /// <summary>Returns the run that ends with the highest number, after a message has been received.</summary>
    public NumberRun With(long number) => number <= Last ? this : new(number, number == Last + 1 ? Count + 1 : 1);
}

/// <summary>
/// The body of <see cref="RecordType.CatchUpRequest"/>. It has the layout of a
/// <see cref="VersionVectorProgressRecord"/>, with the uptime in place of <c>gone</c>, the downtime in place of
/// <c>complete</c>, and each run's length in place of the age.
/// </summary>
/// <remarks>
/// The highest number alone would not do, because a node can lack lower numbers that the peer is able to supply.
/// </remarks>
/// <param name="UptimeMs">How long the sender had been running when the link came up, rounded up.</param>
/// <param name="Received">For each origin, the latest run of messages that the sender has received.</param>
internal sealed record CatchUpRequest(long UptimeMs, SortedDictionary<ulong, NumberRun> Received)
{
    /// <summary>How long before its start the sender last stored a message; 0 if it resumes from no store.</summary>
    public long DowntimeMs { get; init; }

    /// <summary>True if the sender of the request is known to have the message.</summary>
    public bool Has(FloodMessage message) =>
        Received.TryGetValue(message.Author.Incarnation, out var run) && run.Contains(message.Number);

    public byte[] ToBytes() => new VersionVectorProgressRecord(
        ProgressRecordFlags.None,
        UptimeMs,
        [.. Received.Select(run => new VersionVectorEntry(run.Key, run.Value.Last, run.Value.Count))])
    {
        CompleteBeforeStartMs = DowntimeMs,
    }.ToBytes();

    /// <summary>Decodes a request, or returns null if it is malformed.</summary>
    public static CatchUpRequest? Read(ReadOnlySpan<byte> bytes)
    {
        if (VersionVectorProgressRecord.Read(bytes) is not { } record) return null;
        var request = new CatchUpRequest(record.Gone, []) { DowntimeMs = record.CompleteBeforeStartMs };
        foreach (var (origin, last, count) in record.Entries) request.Received[origin] = new NumberRun(last, count);
        return request;
    }
}
