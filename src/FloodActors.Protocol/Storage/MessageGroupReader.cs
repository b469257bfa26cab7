using System.Buffers.Binary;
using System.Text;
using FloodActors.Wire;

namespace FloodActors.Storage;

/// <summary>
/// Decodes a message group written by <see cref="MessageGroupWriter"/>, one message at a time. Corrupt data causes a
/// <see cref="StoreIOException"/>.
/// </summary>
internal ref struct MessageGroupReader
{
    private readonly long _first;
    private readonly ReadOnlySpan<byte> _ids;
    private readonly ReadOnlySpan<byte> _records;
    private readonly List<(Origin Origin, bool IsNew)> _origins = [];
    private readonly List<string> _peers = [];
    private readonly List<long> _lastNumbers = []; // by origin
    private readonly ReadOnlySpan<byte> _numbers;
    private int _numbersOffset = sizeof(ulong);
    private readonly ReadOnlySpan<byte> _extensions;
    private int _extensionsOffset;
    private ReadOnlySpan<byte> _extension; // the end of the current message's header
    private bool _isLate;
    private int _agesOffset = sizeof(ulong); // in _numbers
    private MessageAge _age;
    private readonly HashSet<Origin>? _shared;
    private int _offset = MessageGroupWriter.RecordsOffset;
    private int _index = -1;
    private int _origin;
    private int _peer;

    /// <summary>Creates a reader for one stored group of messages.</summary>
    /// <param name="first">The position of the first message.</param>
    /// <param name="ids">The encoded ids.</param>
    /// <param name="records">The encoded records.</param>
    /// <param name="shared">A set for interning publisher identities across groups, used when loading keyed values. An
    /// interned identity does not count towards a message's size, so values that fit the quota before a restart still
    /// fit afterwards.</param>
    /// <param name="numbers">The messages' numbers, which are ignored unless they belong to these records.</param>
    public MessageGroupReader(
        long first, ReadOnlySpan<byte> ids, ReadOnlySpan<byte> records, HashSet<Origin>? shared = null,
        ReadOnlySpan<byte> numbers = default)
    {
        _shared = shared;
        _first = first;
        _ids = ids;
        _records = records;
        if (records.Length > 0 && records[0] != MessageGroupWriter.Plain)
            throw new StoreIOException(
                $"The messages from position {first} use an encoding that this release cannot read.");
        if (records.Length < MessageGroupWriter.RecordsOffset || ids.Length % LinkRecord.AnnouncementSize != 0
            || BinaryPrimitives.ReadUInt64BigEndian(records[MessageGroupWriter.ChecksumOffset..])
                != MessageGroupWriter.ChecksumOf(first, ids, records)) throw Damaged();
        if (BinaryPrimitives.TryReadUInt64BigEndian(numbers, out var check)
            && check == MessageGroupWriter.ChecksumOfNumbers(numbers, records)) _numbers = numbers;
        for (var i = 0; i < ids.Length && !_numbers.IsEmpty; i += LinkRecord.AnnouncementSize)
            if (!Varint.TryRead(_numbers, ref _agesOffset, out _)) throw Damaged();
        var footer = numbers.Length < 2 * sizeof(ulong) ? 0 : BinaryPrimitives.ReadUInt64BigEndian(numbers[^8..]);
        if ((uint)footer != MessageGroupWriter.ExtensionsMark) return;
        // A message can be delivered without its number, but not without its headers.
        if (_numbers.IsEmpty || footer >> 32 > (ulong)numbers.Length - 8) throw Damaged();
        _extensions = numbers[(int)(footer >> 32)..^8];
        _numbers = numbers[..(int)(footer >> 32)];
    }

    /// <inheritdoc cref="MessageGroupWriter.Length"/>
    public readonly int Length => _records.Length + _extensions.Length;

    /// <summary>The current message's position.</summary>
    public readonly long Position => _first + _index;

    /// <summary>The current message's id.</summary>
    public readonly MessageId Id => MessageId.Read(_ids[(_index * LinkRecord.AnnouncementSize)..]);

    public PayloadKind Kind { get; private set; }

    /// <summary>When the message was received, in UTC ticks.</summary>
    public long ReceivedTicks { get; private set; }

    public int Hops { get; private set; }

    /// <summary>The current message's header, which may lack its extension; empty if it has none.</summary>
    public ReadOnlySpan<byte> Header { get; private set; }

    public ReadOnlySpan<byte> Body { get; private set; }

    /// <summary>Advances to the next message. Returns false at the end of the group.</summary>
    public bool Next()
    {
        if (++_index == _ids.Length / LinkRecord.AnnouncementSize)
            return _offset == _records.Length ? false : throw Damaged();
        if (_offset == _records.Length) throw Damaged();
        var type = _records[_offset++];
        Kind = (PayloadKind)(type & ~MessageGroupWriter.WithHeader);
        if (Kind is < PayloadKind.Text or > PayloadKind.Object) throw Damaged();
        ReceivedTicks += Varint.UnZigZag(Number());
        Hops = Number(int.MaxValue);
        _origin = Number(_origins.Count) - 1;
        if (_origin < 0) ReadOrigin();
        if (_numbers.IsEmpty) _lastNumbers[_origin] = MessageGroupWriter.NumberIn(Id, _origins[_origin].Origin);
        else if (!Varint.TryRead(_numbers, ref _numbersOffset, out var step)) throw Damaged();
        else (_lastNumbers[_origin], _isLate) = (_lastNumbers[_origin] + Varint.UnZigZag(step >> 1), step % 2 == 1);
        if (_agesOffset < _numbers.Length && Varint.TryRead(_numbers, ref _agesOffset, out var ageStep))
            _age = new MessageAge((uint)(_age.Encoded + Varint.UnZigZag(ageStep)));
        _peer = Number(_peers.Count + 1) - 2;
        if (_peer == -1)
        {
            _peer = _peers.Count;
            _peers.Add(Encoding.UTF8.GetString(Bytes()));
        }
        Header = (type & MessageGroupWriter.WithHeader) != 0 ? Bytes() : [];
        Body = Bytes();
        _extension = _extensionsOffset < _extensions.Length ? Bytes(_extensions, ref _extensionsOffset) : [];
        return ReceivedTicks >= 0 && ReceivedTicks <= DateTime.MaxValue.Ticks ? true : throw Damaged();
    }

    /// <summary>Copies the current message, so that the result does not keep the group's buffer alive.</summary>
    /// <param name="decoder">Decodes the payload.</param>
    /// <param name="position">The log position; null to derive it from the group.</param>
    public readonly FloodMessage ToMessage(IPayloadDecoder? decoder, long? position = null)
    {
        var (origin, isNew) = _origins[_origin];
        if (isNew) _origins[_origin] = (origin, false);
        return new FloodMessage(
            Id, Kind, Body.ToArray(), origin, position ?? Position, ReceivedTicks, _peer < 0 ? null : _peers[_peer],
            Hops, decoder, bringsOrigin: isNew)
        {
            Header = Header.IsEmpty ? null : [.. Header, .. _extension],
            Number = _first < 0 ? 0 : _lastNumbers[_origin], // keyed values and dead letters are not in the log
            IsLate = _isLate,
            AgeOnArrival = _age,
        };
    }

    private void ReadOrigin()
    {
        if (_records.Length - _offset < sizeof(ulong)) throw Damaged();
        var incarnation = BinaryPrimitives.ReadUInt64BigEndian(_records[_offset..]);
        _offset += sizeof(ulong);
        _origin = _origins.Count;
        var name = Encoding.UTF8.GetString(Bytes());
        var origin = new Origin(incarnation, name, Encoding.UTF8.GetString(Bytes()));
        if (_shared?.TryGetValue(origin, out var known) == true) origin = known;
        else _shared?.Add(origin);
        _origins.Add((origin, _shared is null));
        _lastNumbers.Add(0);
    }

    private ulong Number() => Varint.TryRead(_records, ref _offset, out var number) ? number : throw Damaged();

    private int Number(int max) => Number() is var number && number <= (ulong)max ? (int)number : throw Damaged();

    private ReadOnlySpan<byte> Bytes() => Bytes(_records, ref _offset);

    private readonly ReadOnlySpan<byte> Bytes(ReadOnlySpan<byte> blob, scoped ref int offset)
    {
        if (!Varint.TryRead(blob, ref offset, out var length) || length > (ulong)(blob.Length - offset))
            throw Damaged();
        offset += (int)length;
        return blob[(offset - (int)length)..offset];
    }

    private readonly StoreIOException Damaged() => new($"The messages starting at position {_first} are damaged.");
}
