using System.Security.Cryptography;
using System.Text;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the inbox table. It records that a consumer (a consumer group, recurring job or durable subscription) has
/// handled a message, or one step of it. A step is one named call of <c>IFloodInbox.RunOnceAsync</c>. Use this entity
/// type to rename the table, and to find or delete receipts. Only the inbox creates rows.
/// </summary>
/// <remarks>The type is public and unsealed, because compiled models and lazy loading require that.</remarks>
public class FloodInboxReceipt
{
    internal const int MaxConsumerLength = 256;

    /// <summary>
    /// The primary key: a hash of the consumer's name, the message's id, topic and key, and the step's name, if any.
    /// </summary>
    public Guid Id { get; set; }

    /// <summary>The consumer's name, for queries.</summary>
    public string Consumer { get; set; } = "";

    /// <summary>The message's id as 32 hexadecimal digits, for queries.</summary>
    public string MessageId { get; set; } = "";

    /// <summary>When the receipt may be deleted, in Unix milliseconds.</summary>
    public long ExpiresAtUnixMs { get; set; }

    /// <summary>
    /// A random number that identifies the attempt at handling the message that inserted this row. On MySQL and
    /// MariaDB, the row is inserted with a negative value, which is replaced when the handler's work has finished.
    /// </summary>
    public int Nonce { get; set; }

    /// <summary>
    /// True if the row still has the negative <see cref="Nonce"/> with which it is inserted on MySQL and MariaDB. For a
    /// committed row, this means that the handler's own SQL committed the transaction before the work had finished.
    /// </summary>
    internal bool IsUnfinished => Nonce < 0;

    /// <summary>
    /// Computes a receipt's <see cref="Id"/> by hashing a text made of the arguments. With a step name, the text starts
    /// with <c>s</c>; without one, it starts with a hexadecimal digit of the message id. A step's receipt therefore
    /// never gets the same id as a receipt without a step name.
    /// </summary>
    internal static Guid KeyOf(string consumer, MessageId id, string? topic, string? key, string? step = null)
    {
        var text = $"{id}{consumer.Length}:{consumer}{topic?.Length}:{topic}{key}";
        if (step is not null) text = $"s{step.Length}:{step}{text}";
        return new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16), bigEndian: true);
    }
}
