using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Threading.Channels;
using FloodActors.AspNetCore.Input;

namespace FloodActors.Host.Commands;

/// <summary>The lines that <c>flood send</c> has read but not yet appended, bounded in number and in bytes.</summary>
/// <remarks>
/// The start of the input is read far ahead, because <see cref="SendCommand"/> recognizes repeats only among the lines
/// that it has before it connects. The rest needs only enough read-ahead to keep the link busy.
/// </remarks>
internal sealed class ReadAheadQueue : ChannelReader<OutgoingMessage>
{
    /// <summary>After the start of the input, the queue is full when it holds this many bytes.</summary>
    private const long StreamingBytes = 1 << 20;

    /// <summary>An upper estimate of what a node accounts for a message besides its value and headers.</summary>
    private const int OverheadBytes = 512;

    /// <summary>The largest valid value of <c>flood.capacity-bytes</c>.</summary>
    private const long MaxCapacityBytes = 1L << 40;

    private readonly Channel<OutgoingMessage> _messages = Channel.CreateUnbounded<OutgoingMessage>();
    private readonly object _gate = new();
    private long _initialBytes = 64 << 20; // the size of the start of the input, until SizeFor sets it
    private long _addedBytes;
    private long _takenBytes;

    public override bool CanPeek => true;

    /// <summary>True if <see cref="Add"/> would block.</summary>
    public bool IsFull => _messages.Reader.Count >= TransientNode.Capacity
        || (_addedBytes >= _initialBytes && _addedBytes - _takenBytes >= StreamingBytes);

    /// <summary>Estimates the bytes that a message occupies in a node's log.</summary>
    public static long SizeOf(OutgoingMessage message) =>
        OverheadBytes + message.Json.Length + Encoding.UTF8.GetByteCount(message.Text ?? "")
        + (message.Headers?.Sum(header => Encoding.UTF8.GetByteCount(header.Key + header.Value)) ?? 0);

    /// <summary>
    /// Extends the start of the input to all lines that fit into <c>flood.capacity-bytes</c>. Returns the capacity that
    /// the node's log needs for them, which is larger because <see cref="SizeOf"/> overestimates.
    /// </summary>
    public long SizeFor(long capacityBytes)
    {
        const long Margin = TransientNode.Capacity * OverheadBytes;
        lock (_gate)
        {
            _initialBytes = Math.Min(capacityBytes, MaxCapacityBytes - Margin) + Margin;
            Monitor.Pulse(_gate);
            return _initialBytes;
        }
    }

    /// <summary>Blocks while the queue is full, and then adds a message of any size.</summary>
    public void Add(OutgoingMessage message)
    {
        lock (_gate)
        {
            while (IsFull) Monitor.Wait(_gate);
            _addedBytes += SizeOf(message);
            _messages.Writer.TryWrite(message);
        }
    }

    /// <summary>Ends the input. The reader gets the error, if any, after the last message.</summary>
    public void Complete(Exception? error = null) => _messages.Writer.Complete(error);

    public override bool TryPeek([MaybeNullWhen(false)] out OutgoingMessage item) => _messages.Reader.TryPeek(out item);

    public override bool TryRead([MaybeNullWhen(false)] out OutgoingMessage item)
    {
        if (!_messages.Reader.TryRead(out item)) return false;
        lock (_gate)
        {
            _takenBytes += SizeOf(item);
            Monitor.Pulse(_gate);
        }
        return true;
    }

    public override ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken = default) =>
        _messages.Reader.WaitToReadAsync(cancellationToken);
}
