using System.Buffers.Binary;
using System.Text;

namespace FloodActors.Wire;

/// <summary>Why a stream of records cannot be read further.</summary>
internal sealed record RecordDecodeError(LinkEnd Cause, string Reason);

/// <summary>
/// Decodes a link's record stream; <see cref="RecordWriter"/> documents the format. The buffer for a multi-frame body
/// grows as bytes arrive, so a forged length allocates nothing. A length above <c>max-message-size</c> ends the link.
/// </summary>
internal sealed class RecordReader(int maxMessageSize, ContentIdHash? hash)
{
    internal const int MaxControl = LinkRecord.MaxIds * LinkRecord.AnnouncementSize;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly PublisherCompressionTable _origins = new(isWriter: false);
    private ReceivedRecord _partial;
    private byte[] _gathered = []; // grows with the received bytes, not the declared length
    private int _gatheredBytes;
    private byte[]? _extension; // the end of the next message's header
    private int _ageMs; // age of the current message; reused if the next states none
    private (int Origin, long Step) _number; // origin index and number delta of the current message (content ids)
    private string? _headerError; // validation error of a well-formed header
    private (int Offset, int Length) _validHeader; // the last validated header in the current frame
    private int _length; // body length of the partly received record; 0 if there is none

    /// <summary>
    /// The protocol features that both ends of the link support. A record that needs any other feature is treated as
    /// malformed.
    /// </summary>
    public ProtocolCapabilities Capabilities { get; set; } = ProtocolCapabilities.None;

    /// <summary>The total body length of the record that is only partly received, or 0 if there is none.</summary>
    public int Unfinished => _length;

    /// <summary>Reads a frame's records. Returns the problem, or null.</summary>
    public RecordDecodeError? Read(ReadOnlyMemory<byte> frame, ReceivedBatch into)
    {
        if (_length > 0)
        {
            var part = frame[..Math.Min(_length - _gatheredBytes, frame.Length)];
            Gather(part.Span);
            if (_gatheredBytes < _length) return null;
            ref var whole = ref into.Add();
            whole = _partial;
            (whole.Body, whole.OwnsBody) = (_gathered, true);
            Identify(ref whole, _gathered);
            if (Validate(whole) is { } damage) return damage;
            if (whole.Type != RecordType.Message) OnControlRecord(whole.Type, into);
            (_partial, _gathered, _gatheredBytes, _length) = (default, [], 0, 0);
            frame = frame[part.Length..];
        }
        var offset = 0;
        var bytes = frame.Span;
        _validHeader = default;
        while (offset < bytes.Length)
        {
            ref var entry = ref into.Add();
            if (!ReadHeader(frame, bytes, ref offset, ref entry, out var length)
                || (_extension is not null && !ExtendHeader(ref entry)))
                return new RecordDecodeError(
                    LinkEnd.ProtocolError, _headerError ?? $"a record's header is damaged at byte {offset} of a frame");
            var limit = entry.IsMessage ? maxMessageSize : MaxControl;
            if (length > (ulong)limit)
            {
                return entry.IsMessage
                    ? new RecordDecodeError(
                        LinkEnd.MessageTooLarge,
                        $"a message of {length} bytes exceeds flood.max-message-size ({limit})")
                    : new RecordDecodeError(
                        LinkEnd.ProtocolError, $"a {entry.Type} record of {length} bytes exceeds {limit}");
            }
            if ((int)length > bytes.Length - offset)
            {
                (_partial, _length) = (into.RemoveLast(), (int)length);
                _partial.Header = _partial.Header.ToArray(); // copied, because the frame's buffer may be reused
                Gather(bytes[offset..]);
                return null;
            }
            entry.Body = frame.Slice(offset, (int)length);
            Identify(ref entry, bytes.Slice(offset, (int)length));
            if (Validate(entry) is { } problem) return problem;
            if (entry.Type != RecordType.Message) OnControlRecord(entry.Type, into);
            offset += (int)length;
        }
        return null;
    }

    /// <summary>Reads unencoded records from a peer in the same process.</summary>
    public RecordDecodeError? Read(LinkRecord[] records, ReceivedBatch into)
    {
        foreach (var record in records)
        {
            if (!Capabilities.Supports(record.Type))
                return new RecordDecodeError(LinkEnd.ProtocolError, $"a record of the unknown type {record.Type}");
            if (record.Message is not { } message)
            {
                into.HasControlRecords = true;
                into.Add(new ReceivedRecord(record.Type, default, default, 0, record.Control) { OwnsBody = true });
                continue;
            }
            if (message.Encoded.Length > maxMessageSize)
                return new RecordDecodeError(
                    LinkEnd.MessageTooLarge,
                    $"a message of {message.Encoded.Length} bytes exceeds flood.max-message-size ({maxMessageSize})");
            var type = IsKeyed(message.Header) ? RecordType.Keyed : record.Type;
            into.HasControlRecords |= type != RecordType.Message;
            into.Add(new ReceivedRecord(type, message.Id, message.Kind, message.Hops + 1, message.Encoded)
            {
                OwnsBody = true,
                Header = message.Header,
                Author = message.Author,
            });
            if (!Capabilities.Has(LinkFeatures.Progress) && hash is not null) continue;
            ref var entry = ref into.Entries[into.Count - 1];
            entry.Number = ValidNumber(hash is null ? message.Id.Low : (ulong)message.Number);
            if (Capabilities.Has(LinkFeatures.Progress)) entry.SetAge(record.AgeMs);
        }
        return null;
    }

    private void OnControlRecord(RecordType type, ReceivedBatch into)
    {
        if (type == RecordType.HeaderExtension) _extension = into.RemoveLast().Body.ToArray();
        else into.HasControlRecords = true;
    }

    /// <summary>Completes a header with the preceding extension. Returns false if the result is invalid.</summary>
    private bool ExtendHeader(ref ReceivedRecord entry)
    {
        if (entry.Header.IsEmpty) return false;
        byte[] header = [.. entry.Header.Span, .. _extension!];
        (entry.Header, _extension) = (header, null);
        return (_headerError = MessageHeader.Validate(header)) is null;
    }

    private void Gather(ReadOnlySpan<byte> part)
    {
        if (_gatheredBytes + part.Length > _gathered.Length)
        {
            var larger = GC.AllocateUninitializedArray<byte>(
                Math.Min(_length, Math.Max(_gatheredBytes + part.Length, _gathered.Length * 4)));
            _gathered.AsSpan(0, _gatheredBytes).CopyTo(larger);
            _gathered = larger;
        }
        part.CopyTo(_gathered.AsSpan(_gatheredBytes));
        _gatheredBytes += part.Length;
    }

    private static bool IsKeyed(ReadOnlySpan<byte> header) =>
        !header.IsEmpty && !MessageHeader.KeyOf(header).IsEmpty;

    private void Identify(ref ReceivedRecord entry, ReadOnlySpan<byte> body)
    {
        if (!entry.IsMessage) return;
        var header = entry.Header.Span;
        if (IsKeyed(header)) entry.Type = RecordType.Keyed;
        if (hash is not null) entry.Id = ContentIdHasher.Of(hash, entry.Kind, header, body);
        if (entry.Type == RecordType.Keyed) return;
        entry.SetAge(_ageMs);
        if (hash is null) entry.Number = ValidNumber(entry.Id.Low);
        else if (Capabilities.Has(LinkFeatures.Progress))
            entry.Number = ValidNumber(_origins.Resolve(_number.Origin, _number.Step).Low);
    }

    /// <summary>Returns a message number, or 0 (unknown) if it is implausibly high.</summary>
    private static long ValidNumber(ulong number) => number <= VersionVectorProgressRecord.MaxValue ? (long)number : 0;

    private bool ReadProgress(ReadOnlySpan<byte> bytes, ref int offset)
    {
        if (!Varint.TryRead(bytes, ref offset, out var ageMs) || ageMs > int.MaxValue) return false;
        _ageMs = (int)ageMs;
        if (hash is null) return true;
        if (!Varint.TryRead(bytes, ref offset, out var step)) return false;
        _number.Step = Varint.UnZigZag(step);
        return true;
    }

    /// <summary>Validates a complete control record whose length alone does not prove that it is well formed.</summary>
    private static RecordDecodeError? Validate(in ReceivedRecord entry)
    {
        var isValid = entry.Type switch
        {
            RecordType.Progress or RecordType.CatchUpRequest or RecordType.LastNumber =>
                VersionVectorProgressRecord.Read(entry.Body.Span) is not null,
            RecordType.Addressed => AddressedRecord.IsValid(entry.Body.Span),
            RecordType.AddressedWithDeadline => AddressedDeadline.IsValidRecord(entry.Body.Span),
            RecordType.KeyDigest => KeyDigestRecord.IsValid(entry.Body.Span),
            RecordType.Sync => DurabilityRequestCodec.IsValidRequest(entry.Body.Span),
            _ => true,
        };
        return isValid ? null : new RecordDecodeError(LinkEnd.ProtocolError, $"a {entry.Type} record is damaged");
    }

    private bool ReadHeader(
        ReadOnlyMemory<byte> frame, ReadOnlySpan<byte> bytes, ref int offset, ref ReceivedRecord entry,
        out ulong length)
    {
        length = 0;
        var type = bytes[offset++];
        if (type is >= (byte)RecordType.Ids and <= (byte)RecordType.Graft || IsNegotiatedControl(type))
        {
            entry.Type = (RecordType)type;
            var each = entry.Type switch
            {
                RecordType.Ids or RecordType.Offer => LinkRecord.AnnouncementSize,
                RecordType.Prune or RecordType.Graft or RecordType.Sync or RecordType.Synced => sizeof(ulong),
                RecordType.CaughtUp or RecordType.CatchUpRequest or RecordType.Progress => 1,
                RecordType.Place => WireReplicationCheckpoint.Size,
                RecordType.Addressed or RecordType.AddressedWithDeadline => 1,
                RecordType.KeyDigest or RecordType.Pause or RecordType.HeaderExtension or RecordType.StoreRules => 1,
                RecordType.ValueRoutes => LinkRecord.ValueRouteSize,
                RecordType.Starved => LinkRecord.StarvedNodeSize,
                RecordType.Age => sizeof(uint),
                RecordType.Mark => WireReplicationCheckpoint.MarkSize,
                RecordType.SubscriberPositions or RecordType.PreviousPositions or RecordType.LastNumber => 1,
                _ => MessageId.Size,
            };
            // List records may be empty, but checkpoint and sync records may not.
            var isList = entry.Type is not (
                RecordType.Place or RecordType.Mark or RecordType.Sync or RecordType.Synced);
            return Varint.TryRead(bytes, ref offset, out length) && length % (ulong)each == 0
                && (length > 0 || isList);
        }
        var hasHeader = (type & RecordWriter.WithHeader) != 0;
        var (isAnswer, isEarly) = ((type & RecordWriter.IsAnswer) != 0, (type & RecordWriter.IsEarly) != 0);
        type &= RecordWriter.IsEarly - 1;
        var hasProgress = (type & RecordWriter.WithProgress) != 0 && Capabilities.Has(LinkFeatures.Progress);
        if (hasProgress) type -= RecordWriter.WithProgress;
        if (type is < (byte)PayloadKind.Text or > (byte)PayloadKind.Object || (isAnswer && isEarly)) return false;
        entry.Type = isAnswer ? RecordType.Answer : isEarly ? RecordType.Early : RecordType.Message;
        entry.Kind = (PayloadKind)type;
        if (!Varint.TryRead(bytes, ref offset, out var hops)) return false;
        entry.Hops = (int)Math.Min(hops, ushort.MaxValue);
        if (!ReadOrigin(bytes, ref offset, ref entry, out var index)) return false;
        if (hash is null)
        {
            if (!Varint.TryRead(bytes, ref offset, out var difference)) return false;
            entry.Id = _origins.Resolve(index, Varint.UnZigZag(difference));
        }
        _number = (index, 1);
        if (hasProgress && !ReadProgress(bytes, ref offset)) return false;
        if (hasHeader)
        {
            if (!Varint.TryRead(bytes, ref offset, out var size) || size is 0 or > MessageHeader.MaxLength
                || size > (ulong)(bytes.Length - offset))
                return false;
            entry.Header = frame.Slice(offset, (int)size);
            if (!IsValidHeader(bytes, offset, (int)size)) return false;
            offset += (int)size;
        }
        return Varint.TryRead(bytes, ref offset, out length);
    }

    /// <summary>
    /// Validates a message's header, unless it equals the previous one, as it does for messages that were published
    /// together. An invalid header ends the link even if this peer only forwarded the message, because a correct node
    /// never forwards one.
    /// </summary>
    private bool IsValidHeader(ReadOnlySpan<byte> frame, int offset, int length)
    {
        var header = frame.Slice(offset, length);
        if (header.SequenceEqual(frame.Slice(_validHeader.Offset, _validHeader.Length))) return true;
        _validHeader = (offset, length);
        return (_headerError = MessageHeader.Validate(header)) is null;
    }

    /// <summary>
    /// True if the type is a control record that needs a feature, and both ends have that feature.
    /// </summary>
    private bool IsNegotiatedControl(byte type) =>
        type > (byte)RecordType.Early && Capabilities.Supports((RecordType)type);

    private bool ReadOrigin(ReadOnlySpan<byte> bytes, ref int offset, ref ReceivedRecord entry, out int index)
    {
        index = 0;
        if (!Varint.TryRead(bytes, ref offset, out var reference) || reference > (ulong)_origins.Count) return false;
        if (reference > 0)
        {
            index = (int)reference - 1;
            entry.Author = _origins[index];
            return true;
        }
        if (bytes.Length - offset < sizeof(ulong)) return false;
        var incarnation = BinaryPrimitives.ReadUInt64BigEndian(bytes[offset..]);
        offset += sizeof(ulong);
        if (!ReadText(bytes, ref offset, out var name) || !ReadText(bytes, ref offset, out var stream)
            || name.Length == 0)
            return false;
        entry.Author = new Origin(incarnation, name, stream);
        entry.BringsOrigin = true;
        index = _origins.Add(entry.Author);
        return true;
    }

    private static bool ReadText(ReadOnlySpan<byte> bytes, ref int offset, out string text)
    {
        text = "";
        if (!Varint.TryRead(bytes, ref offset, out var length) || length > Origin.MaxTextBytes
            || length > (ulong)(bytes.Length - offset))
            return false;
        var part = bytes.Slice(offset, (int)length);
        offset += (int)length;
        try
        {
            text = Utf8.GetString(part);
        }
        catch (ArgumentException)
        {
            return false;
        }
        // Reject control characters, because names are written to logs and terminals.
        return !LinkCodec.HasControls(text);
    }
}
