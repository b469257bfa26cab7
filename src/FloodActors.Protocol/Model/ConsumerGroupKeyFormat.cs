using System.Globalization;
using System.IO.Hashing;
using System.Text;
using System.Text.Json;

namespace FloodActors;

/// <summary>
/// Builds and parses the keys under which consumer groups replicate their checkpoints and dead letters. Nodes exchange
/// and store these keys, so their format must not change.
/// </summary>
internal static class ConsumerGroupKeyFormat
{
    public const string Topic = "$flood.shared";

    /// <summary>
    /// The topic of relocations. A relocation repeats a postponed message at the end of the log, so that the log need
    /// not be retained from the message's earlier position.
    /// </summary>
    public const string RelocationTopic = "$flood.postponed";

    /// <summary>The header in which a relocation carries the <see cref="Hash"/> of its group.</summary>
    public const string RelocationHeader = "group";

    /// <summary>
    /// Precedes a group's name in the dead-letter table, in rows whose discard has not been replicated yet. The key of
    /// such a row is the message id in hexadecimal.
    /// </summary>
    public const string DiscardedPrefix = "$discarded:";

    /// <summary>
    /// Precedes a group's name in its offset on a node without a member. A member's offset has the group's name alone.
    /// </summary>
    public const string OffsetPrefix = "$group:";

    /// <summary>Returns the name of the group that an offset with this name would belong to.</summary>
    public static string GroupOfOffset(string name) =>
        name.StartsWith(OffsetPrefix, StringComparison.Ordinal) ? name[OffsetPrefix.Length..] : name;

    /// <summary>
    /// Returns a short hash that identifies a consumer group in keys. The full names might exceed the 128-byte limit of
    /// a key.
    /// </summary>
    public static string Hash(string? topic, string group) =>
        XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{topic}\n{group}")).ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Returns the <see cref="Hash"/> of a relocation's group, given its message header; or null.</summary>
    public static string? HashInRelocation(ReadOnlySpan<byte> header) =>
        MessageHeader.HeadersOf(header).GetValueOrDefault(RelocationHeader);

    /// <summary>
    /// Returns the group that a record or vote names, as <c>TOPIC/GROUP</c>, or null if it names none. Members write it
    /// first, so the rest is not read.
    /// </summary>
    public static string? GroupIdIn(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        try
        {
            for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
                if (reader.ValueTextEquals("name"u8) && reader.Read()) return reader.GetString();
            return null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Returns the topics that a group's id may name. There can be several, if a name has a slash.</summary>
    public static IEnumerable<string> TopicsIn(string groupId) =>
        Enumerable.Range(0, groupId.Length).Where(index => groupId[index] == '/').Select(index => groupId[..index]);

    public static string Checkpoint(string hash, ulong member) =>
        string.Create(CultureInfo.InvariantCulture, $"c:{hash}:{member:x16}");

    public static string DeadLetter(string hash, MessageId message) => $"d:{hash}:{message}";

    public static string Postponed(string hash, MessageId message) => $"p:{hash}:{message}";

    /// <summary>The key that marks a group as deleted for as long as the group has no checkpoint.</summary>
    public static string Deletion(string hash) => $"x:{hash}:deleted";

    /// <summary>The key that says whether an operator has paused a group.</summary>
    public static string Pause(string hash) => $"s:{hash}:pause";

    /// <summary>The key of a recurring job's schedule.</summary>
    public static string JobSchedule(string hash) => $"j:{hash}:schedule";

    /// <summary>The key of a recurring job's latest attempt.</summary>
    public static string JobRun(string hash) => $"r:{hash}:run";

    /// <summary>
    /// The key of a recurring job's override: a schedule that is set at run time, and replaces the schedule in the
    /// application's code.
    /// </summary>
    public static string JobOverride(string hash) => $"o:{hash}:override";

    public static bool IsJobSchedule(string key) => key.StartsWith("j:", StringComparison.Ordinal);

    public static bool IsCheckpoint(string key) => key.StartsWith("c:", StringComparison.Ordinal);

    /// <summary>Whether a key in UTF-8 is a <see cref="Checkpoint"/> or a <see cref="Deletion"/>.</summary>
    public static bool DecidesExistence(ReadOnlySpan<byte> key) => key.StartsWith("c:"u8) || key.StartsWith("x:"u8);

    public static bool IsDeadLetter(string key) => key.StartsWith("d:", StringComparison.Ordinal);

    /// <summary>
    /// Extracts the consumer group's <see cref="Hash"/> from a checkpoint or dead-letter key; empty if the key has
    /// another form.
    /// </summary>
    public static string HashIn(string key) =>
        key is [_, ':', ..] && key.Length > 19 && key[18] == ':' ? key[2..18] : "";

    /// <summary>The message that a dead-letter key names; null for any other key.</summary>
    public static MessageId? MessageIn(string key) => IsDeadLetter(key) ? IdIn(key) : null;

    /// <summary>The message that a <see cref="Postponed"/> key names; null for any other key.</summary>
    public static MessageId? PostponedIn(string key) => key is ['p', ':', ..] ? IdIn(key) : null;

    /// <summary>Extracts the id of the consumer group member from a checkpoint key; null for any other key.</summary>
    public static ulong? MemberIn(string key) =>
        IsCheckpoint(key) && key.Length == 35 && TryParse(key, 19, out var member) ? member : null;

    /// <summary>Concatenates the content ids of a completion record.</summary>
    public static byte[] PackIds(IReadOnlyList<MessageId> ids)
    {
        var packed = new byte[ids.Count * MessageId.Size];
        for (var i = 0; i < ids.Count; i++) ids[i].WriteTo(packed.AsSpan(i * MessageId.Size));
        return packed;
    }

    /// <exception cref="InvalidDataException">The bytes are not a result of <see cref="PackIds"/>.</exception>
    public static MessageId[] UnpackIds(byte[] packed)
    {
        if (packed.Length % MessageId.Size != 0) throw new InvalidDataException("a content id is truncated");
        var ids = new MessageId[packed.Length / MessageId.Size];
        for (var i = 0; i < ids.Length; i++) ids[i] = MessageId.Read(packed.AsSpan(i * MessageId.Size));
        return ids;
    }

    private static MessageId? IdIn(string key) =>
        key.Length == 51 && TryParse(key, 19, out var high) && TryParse(key, 35, out var low)
            ? new MessageId(high, low) : null;

    private static bool TryParse(string key, int start, out ulong number) =>
        ulong.TryParse(key.AsSpan(start, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
