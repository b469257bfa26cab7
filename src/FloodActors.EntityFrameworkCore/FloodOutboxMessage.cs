namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the outbox table. Use this entity type to rename the table, and to find or delete rejected rows. Only
/// <see cref="IFloodOutbox"/> creates rows.
/// </summary>
/// <remarks>The entity types are public and unsealed, because compiled models and lazy loading require that.</remarks>
public class FloodOutboxMessage
{
    internal const int MaxErrorLength = 1000;

    /// <summary>The value of <see cref="KeptBy"/> until a relay has tried the row.</summary>
    internal const long NoRelay = 0;

    /// <summary>
    /// The value of <see cref="KeptBy"/> in a row whose message has been published. With
    /// <see cref="FloodOutboxOptions.KeepUntilFinished"/>, the row stays until every consumer group has handled it.
    /// </summary>
    internal const long UntilFinished = -1;

    /// <summary>
    /// The value of <see cref="KeptBy"/> in the <see cref="MarkerRow"/>, a row that the outbox inserts for itself.
    /// While that row exists, any deleted row with a higher id is known to have been handled by every consumer group.
    /// </summary>
    internal const long Marker = -2;

    /// <summary>The key, which the database generates. Rows are published in its order.</summary>
    public long Id { get; set; }

    /// <summary>The topic's name, for queries. The relay reads the topic from <see cref="Header"/>.</summary>
    public string Topic { get; set; } = "";

    /// <summary>When the row was added to its context, in Unix milliseconds.</summary>
    public long CreatedAtUnixMs { get; set; }

    /// <summary>The encoding of <see cref="Body"/>.</summary>
    public PayloadKind Kind { get; set; }

    /// <summary>The topic, codec, type, headers and trace, in the format of the link protocol.</summary>
    public byte[] Header { get; set; } = [];

    /// <summary>The encoded value, with a nonce that distinguishes the message from equal ones.</summary>
    public byte[] Body { get; set; } = [];

    /// <summary>
    /// Says why the row is still in the table. It is 0 for a new row. A positive value means that the relay (the
    /// service that publishes the rows) has tried the row and left it, because the message was rejected, is not yet
    /// replicated, or belongs to another flood. That value is a random id of the relay's run. Set it to 0 to retry a
    /// rejected row. A row that waits for room in its topic or in the schedule is positive too, and needs no such step.
    /// With <see cref="FloodOutboxOptions.KeepUntilFinished"/>, -1 means that the message is published or
    /// scheduled, but not yet finished by every consumer group. With that option, one internal row has -2. While it
    /// exists, the outbox knows that any deleted row with a higher id was finished.
    /// </summary>
    public long KeptBy { get; set; }

    /// <summary>
    /// Why the node rejected the message or has no room for it, or null. The relay writes up to 1,000 ASCII characters,
    /// and escapes other characters as <c>\uXXXX</c>.
    /// </summary>
    public string? Error { get; set; }
}

/// <summary>
/// The only row of a table that identifies the outbox. Instances that read the same value share a relay, so services
/// with separate databases get separate relays even if their code and connection strings are equal.
/// </summary>
public class FloodOutboxIdentity
{
    /// <summary>The key, which is always 1.</summary>
    public int Id { get; set; }

    /// <summary>A random number, which the first instance inserts.</summary>
    public long Value { get; set; }
}
