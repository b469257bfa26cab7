using FloodActors.Wire;

namespace FloodActors.Storage;

/// <summary>
/// Measures the age of stored messages for retention, in a way that tolerates wall-clock jumps. While the node runs,
/// age follows the monotonic clock.
/// <para>
/// Downtime can be measured only by the wall clock, which may be wrong. It is therefore added to the age gradually, at
/// <see cref="DowntimeCreditRate"/> times the uptime, and only for messages from before the restart. If the wall clock
/// jumps back, the remaining downtime is reduced.
/// </para>
/// </summary>
internal sealed class RetentionClock
{
    /// <summary>
    /// How fast downtime is added to the age of stored messages after a restart: one day of downtime per hour of
    /// uptime.
    /// </summary>
    internal const int DowntimeCreditRate = 24;

    /// <summary>
    /// The maximum number of samples of log position and time. Beyond it, samples are dropped, which can only delay
    /// deletion.
    /// </summary>
    internal const int MaxSamples = 512;

    /// <summary>
    /// The maximum amount by which a message's age can be overestimated after the node stopped without saving the
    /// retention clock.
    /// </summary>
    internal static readonly TimeSpan MaxAgeError = TimeSpan.FromTicks(2 * MaxSampleIntervalTicks);

    private const long MaxSampleIntervalTicks = TimeSpan.TicksPerHour;

    private static readonly Comparer<LogPositionAgeSample> s_byPosition =
        Comparer<LogPositionAgeSample>.Create((one, other) => one.Before.CompareTo(other.Before));

    private readonly List<LogPositionAgeSample> _samples = []; // both fields increase
    private long _uptime; // total uptime with this store, in ticks
    private long _savedUptime; // total uptime at the last save
    private long _wallTicks; // wall-clock ticks at the last update
    private long _begin; // end of the log at startup
    private long _uncreditedDowntime; // downtime not yet credited
    private long _creditedDowntime;
    private long _savedEnd; // end of the samples that were read
    private MonotonicAndWallTime? _last;

    /// <summary>True if the clock has changed enough to be saved again.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>The total time for which nodes have run with this store.</summary>
    public long UptimeTicks => _uptime;

    /// <summary>The wall-clock time of the last update. Until the first one, it is the saved time, or 0.</summary>
    public long WallTicks => _wallTicks;

    /// <summary>
    /// Counts no downtime except through <see cref="ConfirmDowntime"/>, and none for the messages that were stored
    /// after the clock was saved. Call before any update.
    /// </summary>
    public void RequireConfirmation() => (_wallTicks, _begin) = (0, _savedEnd);

    /// <summary>Raises the downtime to at least <c>ticks</c>, of which up to <c>atOnce</c> count immediately.</summary>
    public void ConfirmDowntime(long ticks, long atOnce)
    {
        _uncreditedDowntime = Math.Max(_uncreditedDowntime, ticks - _creditedDowntime);
        CreditDowntime(Math.Clamp(atOnce - _creditedDowntime, 0, _uncreditedDowntime));
    }

    /// <summary>Advances the clock to the given time.</summary>
    public void Advance(MonotonicAndWallTime at)
    {
        if (_last is { } last)
        {
            var passed = Math.Max(0, at.Now - last.Now) * TimeSpan.TicksPerMillisecond;
            var jump = at.WallTicks - last.WallTicks - passed;
            _uncreditedDowntime = Math.Max(0, _uncreditedDowntime + Math.Min(0, jump));
            CreditDowntime(Math.Min(_uncreditedDowntime, DowntimeCreditRate * passed));
            _uptime += passed;
            IsDirty |= Math.Abs(jump) > TimeSpan.TicksPerMinute || _uptime - _savedUptime > MaxSampleIntervalTicks;
        }
        else
        {
            _uncreditedDowntime = _wallTicks > 0 ? Math.Max(0, at.WallTicks - _wallTicks) : 0;
        }
        _wallTicks = at.WallTicks;
        _last = at;
    }

    /// <summary>
    /// Records that all messages before a log position had been received by the current time, so that their age can be
    /// computed later.
    /// </summary>
    /// <param name="end">The end of the log.</param>
    /// <param name="shortest">The shortest retention period. Samples have a resolution of 1% of this period.</param>
    public void Record(long end, TimeSpan shortest)
    {
        var (before, kept) = _samples.Count > 0 ? _samples[^1] : new LogPositionAgeSample(0, long.MinValue / 2);
        if (end <= before || _uptime - kept < Math.Min(shortest.Ticks / 100, MaxSampleIntervalTicks)) return;
        if (_samples.Count >= MaxSamples) _samples.RemoveAt(Enumerable.Range(1, MaxSamples - 2).MinBy(ErrorWithout));
        _samples.Add(new LogPositionAgeSample(end, _uptime));
        IsDirty = true;
    }

    /// <summary>Returns a lower bound for the time since the message at a position was received.</summary>
    public TimeSpan AgeOf(long position)
    {
        if (_samples.Count == 0 || position >= _samples[^1].Before) return TimeSpan.Zero;
        var index = _samples.BinarySearch(new LogPositionAgeSample(position + 1, 0), s_byPosition);
        return TimeSpan.FromTicks(_uptime - _samples[index < 0 ? ~index : index].Uptime);
    }

    /// <summary>Returns the position before which all messages are older than <c>time</c>.</summary>
    public long OlderThan(TimeSpan time)
    {
        for (var i = _samples.Count - 1; i >= 0; i--)
            if (_uptime - _samples[i].Uptime > time.Ticks) return _samples[i].Before;
        return 0;
    }

    /// <summary>
    /// Drops the age samples that cover only messages before a log position, because those messages have been deleted.
    /// </summary>
    public void TrimBefore(long first)
    {
        var gone = _samples.FindIndex(sample => sample.Before > first);
        _samples.RemoveRange(0, gone < 0 ? Math.Max(0, _samples.Count - 1) : gone);
    }

    /// <summary>Returns the largest fraction of its age that a message would lose if a sample were dropped.</summary>
    private double ErrorWithout(int index) =>
        (_samples[index + 1].Uptime - _samples[index - 1].Uptime) / (_uptime - _samples[index - 1].Uptime + 1.0);

    /// <summary>Adds downtime to the age of the messages from before the restart.</summary>
    private void CreditDowntime(long ticks)
    {
        if (ticks == 0) return;
        _uncreditedDowntime -= ticks;
        _creditedDowntime += ticks;
        for (var i = 0; i < _samples.Count && _samples[i].Before <= _begin; i++)
            _samples[i] = _samples[i] with { Uptime = _samples[i].Uptime - ticks };
    }

    /// <summary>Serializes the clock for <see cref="Read"/>.</summary>
    public byte[] Write() => Write(_wallTicks);

    /// <summary>Serializes the clock with the wall-clock time from which the next downtime counts; 0 if none.</summary>
    public byte[] Write(long stoppedTicks)
    {
        (IsDirty, _savedUptime) = (false, _uptime);
        var bytes = new byte[(2 + (2 * _samples.Count)) * Varint.MaxLength];
        var length = Varint.Write(bytes, (ulong)_uptime);
        length += Varint.Write(bytes.AsSpan(length), (ulong)stoppedTicks);
        // Encode the samples as deltas, newest first, starting from the current uptime. Counting up from zero would not
        // work, because added downtime can make a sample's time negative.
        var last = new LogPositionAgeSample(0, _uptime);
        for (var i = _samples.Count - 1; i >= 0; last = _samples[i--])
        {
            length += Varint.Write(bytes.AsSpan(length), Varint.ZigZag(last.Before - _samples[i].Before));
            length += Varint.Write(bytes.AsSpan(length), (ulong)(last.Uptime - _samples[i].Uptime));
        }
        return bytes[..length];
    }

    /// <summary>Deserializes a clock. If the data is missing or corrupt, all messages start at age zero.</summary>
    /// <param name="bytes">The output of <see cref="Write()"/>.</param>
    /// <param name="end">The current end of the log.</param>
    public static RetentionClock Read(ReadOnlySpan<byte> bytes, long end)
    {
        var retentionClock = new RetentionClock();
        var offset = 0;
        if (!TryRead(bytes, ref offset, out retentionClock._uptime)
            || !TryRead(bytes, ref offset, out retentionClock._wallTicks))
            retentionClock = new RetentionClock();
        for (var last = new LogPositionAgeSample(0, retentionClock._uptime); offset < bytes.Length;
            retentionClock._samples.Add(last))
        {
            if (!Varint.TryRead(bytes, ref offset, out var before) || !TryRead(bytes, ref offset, out var kept))
            {
                retentionClock = new RetentionClock();
                break;
            }
            last = new LogPositionAgeSample(last.Before - Varint.UnZigZag(before), last.Uptime - kept);
        }
        retentionClock._samples.Reverse();
        // Drop samples beyond the end of the log. They exist if the store was rolled back, or was used by an earlier
        // build that did not track age.
        retentionClock._samples.RemoveAll(sample => sample.Before > end);
        (retentionClock._savedUptime, retentionClock._begin) = (retentionClock._uptime, end);
        retentionClock._savedEnd = retentionClock._samples.LastOrDefault().Before;
        retentionClock.Record(end, TimeSpan.Zero);
        return retentionClock;
    }

    private static bool TryRead(ReadOnlySpan<byte> bytes, ref int offset, out long number)
    {
        var isThere = Varint.TryRead(bytes, ref offset, out var read) && read <= long.MaxValue;
        number = isThere ? (long)read : 0;
        return isThere;
    }

    /// <param name="Before">The exclusive end position of the sampled messages.</param>
    /// <param name="Uptime">The total uptime, in ticks, by which those messages had been received.</param>
    private readonly record struct LogPositionAgeSample(long Before, long Uptime);
}
