using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Akka.Event;
using Microsoft.Win32.SafeHandles;

namespace FloodActors.Subscriptions;

/// <summary>
/// Counts the delivery attempts of each message in a file next to the store, so that a message that crashes the process
/// is not retried forever. Each attempt is recorded before the handler is called. A failure is recorded with its retry
/// delay, so that a restart does not shorten the delay.
/// </summary>
/// <remarks>
/// The counts are not kept in the store, because every handler call would then wait for a transaction. The file needs
/// no fsync, because the operating system's cache survives a process crash. Losing the file in a power cut only resets
/// the counts.
/// </remarks>
/// <param name="path">The file. It is opened on first use, and deleted at the end if it has no entries.</param>
/// <param name="log">Receives one warning if the file cannot be used.</param>
internal sealed class DeliveryAttemptJournal(string path, ILoggingAdapter log) : IDisposable
{
    /// <summary>
    /// The maximum number of attempt counts to load from the file that an earlier run of the process left. Without a
    /// limit, the counts of messages that are never redelivered would accumulate.
    /// </summary>
    private const int MaxRecovered = 4096;

    private const int SlotBytes = 48;

    private readonly Lock _gate = new();
    private readonly Dictionary<SubscriptionMessageKey, (int Index, AttemptCountFileRecord Record)> _recovered = [];
    private readonly Stack<int> _free = new();
    private FileStream? _file;
    private SafeFileHandle? _handle; // cached, because FileStream seeks on each access to its handle
    private int _slotCount;
    private bool _wasOpened;
    private bool _hasWarned;

    /// <summary>
    /// Returns a function that opens the journal entry for one of this subscription's messages. The function's second
    /// argument is true for a redelivery from the dead-letter queue, whose attempts are counted separately.
    /// </summary>
    public Func<FloodMessage, bool, MessageAttemptCounter> For(string name, string? topic)
    {
        var subscription = MemoryMarshal.Read<long>(SHA256.HashData(Encoding.UTF8.GetBytes($"{name}\n{topic}")));
        return (message, isRedelivery) =>
            Open(
                new SubscriptionMessageKey(isRedelivery ? ~subscription : subscription, message.Position, message.Id),
                message);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _wasOpened = true;
            if (_file is null) return;
            _file.Dispose();
            _file = null;
            try
            {
                if (_free.Count == _slotCount) File.Delete(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                Warn(e);
            }
        }
    }

    private MessageAttemptCounter Open(SubscriptionMessageKey key, FloodMessage message)
    {
        lock (_gate)
        {
            if (!_wasOpened) Load();
            if (!_recovered.Remove(key, out var slot))
                slot = (_free.TryPop(out var index) ? index : _slotCount++, new AttemptCountFileRecord { Key = key });
            return new MessageAttemptCounter(this, slot.Index, message, slot.Record);
        }
    }

    private void Load()
    {
        _wasOpened = true;
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.ReadWrite, BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        AttemptCountFileRecord[] slots;
        try
        {
            _file = new FileStream(path, options);
            _handle = _file.SafeFileHandle;
            slots = new AttemptCountFileRecord[_file.Length / SlotBytes];
            _file.ReadExactly(MemoryMarshal.AsBytes(slots.AsSpan()));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Warn(e);
            return;
        }
        _slotCount = slots.Length;
        foreach (var (index, slot) in slots.Index().OrderByDescending(one => one.Item.Ticks))
        {
            var isKept = slot is { Attempts: > 0 and < int.MaxValue } or { Attempts: 0, DelayMs: > 0 }
                && _recovered.Count < MaxRecovered && _recovered.TryAdd(slot.Key, (index, slot));
            if (!isKept) Free(index);
        }
    }

    private void Free(int index, bool wasWritten = true)
    {
        lock (_gate)
        {
            if (wasWritten) Write(index, default);
            _free.Push(index);
        }
    }

    private void Write(int index, in AttemptCountFileRecord slot)
    {
        lock (_gate)
        {
            if (_file is null) return;
            try
            {
                var bytes = MemoryMarshal.AsBytes(new ReadOnlySpan<AttemptCountFileRecord>(in slot));
                RandomAccess.Write(_handle!, bytes, (long)index * SlotBytes);
            }
            catch (IOException e)
            {
                Warn(e);
            }
        }
    }

    private void Warn(Exception e)
    {
        if (_hasWarned) return;
        _hasWarned = true;
        log.Warning(
            "The file {Path} cannot be used, so a message that crashes the process may be retried without a limit: "
                + "{Reason}",
            path, e.Message);
    }

    /// <summary>The journal entry that counts the delivery attempts of one message.</summary>
    internal sealed class MessageAttemptCounter(
        DeliveryAttemptJournal journal, int index, FloodMessage message, AttemptCountFileRecord record)
    {
        private int _isRemoved;

        public FloodMessage Message => message;

        /// <summary>The number of attempts to deliver the message that have started.</summary>
        public int Attempts => record.Attempts;

        /// <summary>
        /// The rest of the retry delay, in milliseconds; null unless the last attempt failed. Only the wall clock spans
        /// a restart, so the result is limited to the whole delay, if the record could hold it.
        /// </summary>
        public long? RemainingDelayMs => record.DelayMs <= 0 ? null : Math.Clamp(
            record.DelayMs - ((DateTime.UtcNow.Ticks - record.Ticks) / TimeSpan.TicksPerMillisecond),
            0, record.DelayMs < int.MaxValue ? record.DelayMs : long.MaxValue);

        /// <summary>Records that an attempt is about to start.</summary>
        public void RecordStart(int attempt) => Write(attempt, delayMs: 0);

        /// <summary>Records that an attempt has failed, and the delay before the next one.</summary>
        public void RecordFailure(int attempt, long delayMs) => Write(attempt, Math.Max(1, delayMs));

        /// <summary>
        /// Keeps the entry for the subscription's next start. An attempt that the stop interrupted does not count.
        /// </summary>
        public void Suspend(int failures)
        {
            if (record.DelayMs <= 0) RecordFailure(failures, delayMs: 0);
            lock (journal._gate) journal._recovered[record.Key] = (index, record);
        }

        /// <summary>Deletes the entry.</summary>
        public void Remove()
        {
            if (Interlocked.Exchange(ref _isRemoved, 1) == 0) journal.Free(index, wasWritten: record.Ticks != 0);
        }

        private void Write(int attempts, long delayMs)
        {
            // The record holds at most 24 days, so a longer delay is stored as one that starts in the future.
            var storedMs = (int)Math.Min(delayMs, int.MaxValue);
            var start = DateTime.UtcNow.AddMilliseconds(delayMs - storedMs);
            journal.Write(index, record = new AttemptCountFileRecord(record.Key, attempts, storedMs, start.Ticks));
        }
    }

    /// <summary>Identifies a delivery by the hash of the subscription's name and topic, and by the message.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct SubscriptionMessageKey(long Subscription, long Position, MessageId Id);

    /// <summary>
    /// The on-disk format of an entry. An unused slot has no attempts and no delay. The timestamp decides which
    /// entries are kept if there are too many to load. The delay is zero while the attempt runs. It occupies the upper
    /// half of the 64-bit count that earlier releases wrote.
    /// </summary>
    [StructLayout(LayoutKind.Sequential, Size = SlotBytes)]
    internal readonly record struct AttemptCountFileRecord(
        SubscriptionMessageKey Key, int Attempts, int DelayMs, long Ticks);
}
