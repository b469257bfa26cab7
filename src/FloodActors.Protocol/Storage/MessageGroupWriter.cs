using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using FloodActors.Wire;

namespace FloodActors.Storage;

/// <summary>
/// Encodes a group of consecutive messages for the store: the ids in announcement format
/// (<see cref="LinkRecord.AnnouncementSize"/> bytes each), and, separately, the records, so that ids can be read alone.
/// The record layout is:
/// <code>
///   encoding  1 byte: 1
///   check     8 bytes, big-endian: XXH3 of all that follows, with the XXH3 of the ids as its seed, which has the
///             first message's position as its seed
///   each message:
///     kind      1 byte: payload kind 1-4, with 128 added when there is a header
///     received  varint, zig-zag: ticks after the message before; the first one's from 0
///     hops      varint
///     origin    varint: its number in this group, from 1, or 0 and a new one:
///                 incarnation    8 bytes, big-endian
///                 name, stream   varint length and UTF-8 each
///     from      varint: 0 when it was appended here; the peer's number in this group, from 2; or 1 and a new one:
///                 id             varint length and UTF-8
///     header    varint length and the bytes; only when there is one
///     body      varint length and the bytes
/// </code>
/// Stored files must stay readable, so a new encoding needs a new first byte. The messages' numbers are a separate
/// blob, which the groups of the earliest builds lack:
/// <code>
///   check     8 bytes, big-endian: XXH3 of all that follows, with the records' check as its seed
///   each message:
///     number    varint: twice the zig-zag difference to the origin's last number in this group, plus 1 if it was late
///   only if a message was old on arrival:
///     age        varint for each message: the zig-zag difference to the preceding MessageAge, the first one's to 0
///   only if a header exceeds MessageHeader.MaxLength:
///     extension  for each message up to the last such one: varint length and the end of its header
///     footer     8 bytes, big-endian: the offset of the first extension (4), and ExtensionsMark (4)
/// </code>
/// A dead letter has no such blob, and has its whole header in the record.
/// </summary>
internal sealed class MessageGroupWriter
{
    /// <summary>The maximum number of consecutive messages that are encoded together as one stored group.</summary>
    public const int MaxCount = 4096;

    /// <summary>
    /// The maximum number of topic names recorded for one stored group of messages. A group with more topics is stored
    /// without a topic list.
    /// </summary>
    public const int MaxTopics = 32;

    internal const byte Plain = 1;
    internal const byte WithHeader = 0x80;
    internal const int ChecksumOffset = 1;
    internal const int RecordsOffset = ChecksumOffset + sizeof(ulong);

    /// <summary>Ends a blob that has extensions. A varint cannot end with the last byte of this value.</summary>
    internal const uint ExtensionsMark = 0x68_64_72_FF;

    private const int NumbersSize = 1 + (9 * Varint.MaxLength);
    private const int MaxRetainedBufferBytes = 1 << 20;

    // These tables number the publishing nodes and sending peers within the current group of messages. Keys are
    // compared by reference, to avoid hashing names that peers choose. A duplicate entry costs only a few bytes.
    private readonly Dictionary<object, int> _origins = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<object, int> _peers = new(ReferenceEqualityComparer.Instance);
    private readonly List<byte[]> _topics = [];
    private readonly List<long> _lastNumbers = []; // by origin
    private readonly List<ulong> _numbers = [];
    private readonly List<ReadOnlyMemory<byte>> _extensions = [];
    private readonly List<ulong> _ageSteps = [];
    private MessageAge _lastAge;
    private bool _hasAges;
    private int _extensionBytes;
    private bool _needsNumbers;
    private byte[] _ids = new byte[64 * LinkRecord.AnnouncementSize];
    private byte[] _records = new byte[16 << 10];
    private int _length;
    private (Origin? Origin, int Number) _latestOrigin;
    private (string? Peer, int Number) _latestPeer;

    /// <summary>Position of the first message.</summary>
    public long First { get; private set; }

    public int Count { get; private set; }

    /// <summary>When the first message was received, in UTC ticks.</summary>
    public long FirstTicks { get; private set; }

    /// <summary>When the last message was received, in UTC ticks.</summary>
    public long LastTicks { get; private set; }

    /// <summary>The size in bytes of the messages encoded so far, excluding their ids.</summary>
    public int Length => _length + _extensionBytes;

    public ReadOnlySpan<byte> Ids => _ids.AsSpan(0, Count * LinkRecord.AnnouncementSize);

    /// <summary>
    /// The topics of the messages added so far, one per line; null if there are more than <see cref="MaxTopics"/>.
    /// </summary>
    public string? Topics => _topics.Count > MaxTopics
        ? null : string.Join('\n', _topics.Select(Encoding.UTF8.GetString));

    /// <summary>
    /// Resets the writer to encode a new group of consecutive messages, starting at the given log position.
    /// </summary>
    public void Begin(long first)
    {
        if (_records.Length > MaxRetainedBufferBytes) _records = new byte[MaxRetainedBufferBytes];
        _origins.Clear();
        _peers.Clear();
        _topics.Clear();
        _lastNumbers.Clear();
        _numbers.Clear();
        _extensions.Clear();
        _ageSteps.Clear();
        (_needsNumbers, _hasAges, _lastAge, _extensionBytes) = (false, false, default, 0);
        (First, Count, FirstTicks, LastTicks, _length) = (first, 0, 0, 0, RecordsOffset);
        (_latestOrigin, _latestPeer) = (default, default);
    }

    /// <summary>Adds the next message.</summary>
    public void Add(FloodMessage message)
    {
        AddId(message);
        var header = message.Header;
        var body = message.Encoded.Span;
        EnsureCapacity(
            NumbersSize + message.Author.WireSize + (3 * (message.From?.Length ?? 0)) + (header?.Length ?? 0)
            + body.Length);
        _records[_length++] = (byte)((byte)message.Kind | (header is null ? 0 : WithHeader));
        WriteNumber(Varint.ZigZag(message.ReceivedTicks - LastTicks));
        WriteNumber((ulong)message.Hops);
        WriteOrigin(message.Author);
        AddNumber(message, _latestOrigin.Number - 1);
        AddAge(message.AgeOnArrival);
        WritePeer(message.From);
        if (header is not null)
        {
            RecordTopic(MessageHeader.TopicOf(header));
            WriteBytes(header.AsSpan(..^AddExtension(header)));
        }
        WriteBytes(body);
        if (Count == 0) FirstTicks = message.ReceivedTicks;
        LastTicks = message.ReceivedTicks;
        Count++;
    }

    /// <summary>Writes the checksum and returns the records. Call after the last message has been added.</summary>
    public ReadOnlySpan<byte> Finish()
    {
        var records = _records.AsSpan(0, _length);
        records[0] = Plain;
        BinaryPrimitives.WriteUInt64BigEndian(records[ChecksumOffset..], ChecksumOf(First, Ids, records));
        return records;
    }

    /// <summary>
    /// Returns the optional blob, or nothing if it would add no information. Call after <see cref="Finish"/>.
    /// </summary>
    public ReadOnlySpan<byte> EncodeNumbers()
    {
        if (!_needsNumbers && !_hasAges) return [];
        var varints = (_hasAges ? 2 * Count : Count) + _extensions.Count;
        var capacity = (2 * sizeof(ulong)) + (varints * Varint.MaxLength) + _extensionBytes;
        var (bytes, length) = (new byte[capacity], sizeof(ulong));
        foreach (var number in _numbers) length += Varint.Write(bytes.AsSpan(length), number);
        if (_hasAges)
            foreach (var step in _ageSteps) length += Varint.Write(bytes.AsSpan(length), step);
        if (_extensions.Count > 0) length = WriteExtensions(bytes, length);
        BinaryPrimitives.WriteUInt64BigEndian(bytes, ChecksumOfNumbers(bytes.AsSpan(0, length), _records));
        return bytes.AsSpan(0, length);
    }

    internal static ulong ChecksumOfNumbers(ReadOnlySpan<byte> numbers, ReadOnlySpan<byte> records) =>
        XxHash3.HashToUInt64(numbers[sizeof(ulong)..], BinaryPrimitives.ReadInt64BigEndian(records[ChecksumOffset..]));

    /// <summary>Returns the number that is part of a sequence id, or 0 for a content id.</summary>
    internal static long NumberIn(in MessageId id, Origin author) =>
        id.High == author.Incarnation && id.Low <= VersionVectorProgressRecord.MaxValue ? (long)id.Low : 0;

    internal static ulong ChecksumOf(long first, ReadOnlySpan<byte> ids, ReadOnlySpan<byte> records) =>
        XxHash3.HashToUInt64(records[RecordsOffset..], (long)XxHash3.HashToUInt64(ids, first));

    private void AddId(FloodMessage message)
    {
        var at = Count * LinkRecord.AnnouncementSize;
        if (at == _ids.Length) Array.Resize(ref _ids, 2 * at);
        LinkRecord.WriteAnnouncement(message, _ids.AsSpan(at));
    }

    private void AddNumber(FloodMessage message, int origin)
    {
        if (origin == _lastNumbers.Count) _lastNumbers.Add(0);
        _numbers.Add((Varint.ZigZag(message.Number - _lastNumbers[origin]) << 1) | (message.IsLate ? 1UL : 0));
        _lastNumbers[origin] = message.Number;
        _needsNumbers |= message.IsLate || message.Number != NumberIn(message.Id, message.Author);
    }

    private void AddAge(MessageAge age)
    {
        _ageSteps.Add(Varint.ZigZag((long)age.Encoded - _lastAge.Encoded));
        _lastAge = age;
        _hasAges |= age != default;
    }

    /// <summary>Keeps the end of a long header for the optional blob, and returns its length.</summary>
    private int AddExtension(byte[] header)
    {
        if (First < 0 || MessageHeader.OverflowOf(header) is not { IsEmpty: false } extension) return 0;
        while (_extensions.Count < Count) _extensions.Add(default);
        _extensions.Add(extension);
        (_needsNumbers, _extensionBytes) = (true, _extensionBytes + extension.Length);
        return extension.Length;
    }

    /// <summary>Writes the extensions and the footer, and returns the blob's length.</summary>
    private int WriteExtensions(Span<byte> blob, int start)
    {
        var at = start;
        foreach (var extension in _extensions)
        {
            at += Varint.Write(blob[at..], (ulong)extension.Length);
            extension.Span.CopyTo(blob[at..]);
            at += extension.Length;
        }
        BinaryPrimitives.WriteUInt64BigEndian(blob[at..], ((ulong)start << 32) | ExtensionsMark);
        return at + sizeof(ulong);
    }

    private void RecordTopic(ReadOnlySpan<byte> topic)
    {
        if (topic.IsEmpty || _topics.Count > MaxTopics) return;
        for (var i = _topics.Count - 1; i >= 0; i--)
            if (topic.SequenceEqual(_topics[i])) return;
        _topics.Add(topic.ToArray());
    }

    private void WriteOrigin(Origin origin)
    {
        if (!ReferenceEquals(origin, _latestOrigin.Origin))
        {
            if (!_origins.TryGetValue(origin, out var number))
            {
                number = _origins.Count + 1;
                _origins.Add(origin, number);
                _records[_length++] = 0;
                BinaryPrimitives.WriteUInt64BigEndian(_records.AsSpan(_length), origin.Incarnation);
                _length += sizeof(ulong);
                WriteText(origin.Name);
                WriteText(origin.Stream);
                _latestOrigin = (origin, number);
                return;
            }
            _latestOrigin = (origin, number);
        }
        WriteNumber((ulong)_latestOrigin.Number);
    }

    private void WritePeer(string? peer)
    {
        if (peer is null)
        {
            _records[_length++] = 0;
            return;
        }
        if (!ReferenceEquals(peer, _latestPeer.Peer))
        {
            if (!_peers.TryGetValue(peer, out var number))
            {
                number = _peers.Count + 2;
                _peers.Add(peer, number);
                _records[_length++] = 1;
                WriteText(peer);
                _latestPeer = (peer, number);
                return;
            }
            _latestPeer = (peer, number);
        }
        WriteNumber((ulong)_latestPeer.Number);
    }

    private void WriteNumber(ulong number) => _length += Varint.Write(_records.AsSpan(_length), number);

    private void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        WriteNumber((ulong)bytes.Length);
        bytes.CopyTo(_records.AsSpan(_length));
        _length += bytes.Length;
    }

    private void WriteText(string text)
    {
        WriteNumber((ulong)Encoding.UTF8.GetByteCount(text));
        _length += Encoding.UTF8.GetBytes(text, _records.AsSpan(_length));
    }

    private void EnsureCapacity(int bytes)
    {
        if (_records.Length - _length < bytes)
            Array.Resize(ref _records, Math.Max(_length + bytes, Math.Min(2 * _records.Length, Array.MaxLength)));
    }
}
