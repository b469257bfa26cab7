using System.Security.Cryptography;
using System.Text;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the inbox table, which records that a consumer has handled a message, or one step of it. Use this entity
/// type to rename the table, and to find or delete receipts. Only the inbox creates rows.
/// </summary>
/// <remarks>The type is public and unsealed, because compiled models and lazy loading require that.</remarks>
public class FloodInboxReceipt
{
    internal const int MaxConsumerLength = 256;

    /// <summary>The key: a hash of the consumer's name, the message's identity and the step's name.</summary>
    public Guid Id { get; set; }

    /// <summary>The consumer's name, for queries.</summary>
    public string Consumer { get; set; } = "";

    /// <summary>The message's id as 32 hexadecimal digits, for queries.</summary>
    public string MessageId { get; set; } = "";

    /// <summary>When the receipt may be deleted, in Unix milliseconds.</summary>
    public long ExpiresAtUnixMs { get; set; }

    /// <summary>
    /// A random number by which an attempt tells its own receipt from that of another attempt. On MySQL and MariaDB, it
    /// is negative until the work has returned.
    /// </summary>
    public int Nonce { get; set; }

    /// <summary>
    /// True if the receipt was not marked as finished. A committed receipt is unfinished only on MySQL and MariaDB,
    /// when the handler's own SQL has committed the transaction before the handler's work had ended.
    /// </summary>
    internal bool IsUnfinished => Nonce < 0;

    /// <summary>
    /// Computes a receipt's <see cref="Id"/> by hashing a text made of the arguments. With a step, the text starts with
    /// <c>s</c>; without one, it starts with the hexadecimal message id. The two kinds of text are thus never equal.
    /// </summary>
    internal static Guid KeyOf(string consumer, MessageId id, string? topic, string? key, string? step = null)
    {
        var text = $"{id}{consumer.Length}:{consumer}{topic?.Length}:{topic}{key}";
        if (step is not null) text = $"s{step.Length}:{step}{text}";
        return new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16), bigEndian: true);
    }
}
