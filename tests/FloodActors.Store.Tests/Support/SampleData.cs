using System.Text;
using FloodActors.Deduplication;

namespace FloodActors.Store.Tests;

/// <summary>Generates messages, keys and other store data from a seed.</summary>
internal sealed class SampleData(int seed)
{
    private static readonly string[] s_topics = ["prices", "orders", "späte Fälle", "météo", "日本"];
    private static readonly string[] s_peers = ["alice", "bob@10.0.0.7:4053", "çelik"];

    private readonly Origin[] _origins =
    [
        new(1, "alice", ""), new(ulong.MaxValue, "bob", "tcp-7"), new(0x8000_0000_0000_0001, "çelik 🌊", ""),
    ];

    private long _ticks = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;
    private long _changes;

    public Random Random { get; } = new(seed);

    /// <summary>Shifts the clock used for receive timestamps.</summary>
    public void ShiftClock(TimeSpan by) => _ticks += by.Ticks;

    public FloodMessage Message(
        long position, int? size = null, string? topic = null, string? key = null, long number = 0, bool isLate = false,
        MessageAge age = default)
    {
        topic ??= Random.Next(3) == 0 ? s_topics[Random.Next(s_topics.Length)] : null;
        var subject = topic is null ? null : TopicCodecAndKey.Of(topic, "json");
        if (key is not null) subject = subject!.WithKey(key, removes: Random.Next(4) == 0);
        var header = subject is null && Random.Next(4) > 0 ? null : MessageHeader.Create(default, subject);
        if (header is not null) MessageHeader.Stamp(header, _ticks);
        if (key is not null) MessageHeader.SetVersion(header!, Random.NextInt64(1, MessageHeader.MaxVersion));
        var body = new byte[size ?? (Random.Next(20) == 0 ? Random.Next(40_000) : Random.Next(300))];
        Random.NextBytes(body);
        _ticks += Random.Next(1, 50_000_000);
        return new FloodMessage(
            new MessageId((ulong)Random.NextInt64(long.MinValue, long.MaxValue), (ulong)Random.NextInt64()),
            (PayloadKind)Random.Next(1, 5), body, _origins[Random.Next(_origins.Length)], position, _ticks,
            Random.Next(3) == 0 ? null : s_peers[Random.Next(s_peers.Length)], Random.Next(5), decoder: null)
        {
            Header = header,
            Number = number,
            IsLate = isLate,
            AgeOnArrival = age,
        };
    }

    public FloodMessage[] Messages(long from, int count, int? size = null, string? topic = null) =>
        [.. Enumerable.Range(0, count).Select(i => Message(from + i, size, topic))];

    public StoredKeyedValue Key(string topic, string key)
    {
        var name = new byte[] { (byte)Encoding.UTF8.GetByteCount(topic) }
            .Concat(Encoding.UTF8.GetBytes(topic + key)).ToArray();
        return new StoredKeyedValue(name, ++_changes, Message(SeenSet.NoPosition, topic: topic, key: key));
    }

    public OriginSequenceRanges Origin(ulong origin)
    {
        var numbers = new List<NumberInterval>();
        var at = 0UL;
        for (var i = Random.Next(1, 5); i > 0; i--)
        {
            var from = at + (ulong)Random.Next(2, 1000);
            at = from + (ulong)Random.NextInt64(1L << 40);
            numbers.Add(new NumberInterval(from, at, (ulong)Random.Next(100)));
        }
        return new OriginSequenceRanges(origin, numbers);
    }

    public ReplicationCheckpoint Checkpoint(ulong log) =>
        new(log, (ulong)Random.NextInt64(long.MinValue, long.MaxValue), Random.NextInt64());
}
