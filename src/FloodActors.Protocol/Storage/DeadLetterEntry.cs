namespace FloodActors.Storage;

/// <summary>
/// A dead-lettered message of a durable subscription. The entry is stored with its own copy of the message, so it
/// outlives log retention.
/// </summary>
/// <param name="Name">The subscription name.</param>
/// <param name="Topic">The subscribed topic; null for all topics.</param>
/// <param name="Which">Identifies the message.</param>
/// <param name="Cause">Why the message was dead-lettered.</param>
internal sealed record DeadLetterEntry(string Name, string? Topic, DeadLetterKey Which, DeadLetterCause Cause)
{
    /// <summary>The message; null if the entry is being removed.</summary>
    public FloodMessage? Message { get; init; }

    /// <summary>A description of the failure.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The number of delivery attempts.</summary>
    public int Attempts { get; init; }

    /// <summary>When the message was dead-lettered, in UTC ticks.</summary>
    public long Ticks { get; init; }

    /// <summary>When the message last failed, in UTC ticks; 0 if that is <see cref="Ticks"/>.</summary>
    public long LastFailureTicks { get; init; }

    /// <summary>
    /// The attempts to add to those of the message's stored entry. With 0, or without such an entry,
    /// <see cref="Attempts"/> is stored instead.
    /// </summary>
    public int NewAttempts { get; init; }

    /// <summary>The row number in the store.</summary>
    public long Number { get; init; }

    /// <summary>
    /// Called by the node when the entry has been written to the store; null if nothing waits for that write.
    /// </summary>
    public Action? OnStored { get; init; }
}

/// <summary>Why a message was dead-lettered. The numeric values are part of the file format.</summary>
internal enum DeadLetterCause : byte
{
    /// <summary>The message is no longer dead-lettered: it was handled or discarded.</summary>
    None = 0,

    /// <summary>The message could not be decoded. It is retried whenever the subscriber starts.</summary>
    Unreadable = 1,

    /// <summary>
    /// The handler failed on this message and has not handled any message since, so the fault may lie in the handler.
    /// The message is retried automatically, as well as on request.
    /// </summary>
    Doubted = 2,

    /// <summary>
    /// The handler failed on this message but handled others. The message is retried only on request.
    /// </summary>
    Failed = 3,

    /// <summary>A user has requested a retry.</summary>
    Asked = 4,
}

/// <summary>
/// Identifies a dead letter by log position or, for a keyed value, by key, because only the latest value matters.
/// </summary>
/// <param name="Position">The log position; -1 for a keyed value.</param>
/// <param name="Key">The topic and key separated by a newline; empty for a log message.</param>
internal readonly record struct DeadLetterKey(long Position, string Key)
{
    /// <summary>True for a log message; false for a keyed value.</summary>
    public bool IsLogMessage => Position >= 0;

    /// <summary>The topic and key of a keyed value.</summary>
    public (string Topic, string Key) TopicAndKey
    {
        get
        {
            var end = Key.IndexOf('\n', StringComparison.Ordinal);
            return (Key[..end], Key[(end + 1)..]);
        }
    }

    public static DeadLetterKey Of(FloodMessage message) =>
        message.HasKey ? Of(message.Topic!, message.Key!) : new DeadLetterKey(message.Position, "");

    public static DeadLetterKey Of(string topic, string key) => new(-1, $"{topic}\n{key}");
}

/// <summary>A dead-letter entry without its message.</summary>
internal readonly record struct DeadLetterMetadata(
    string Name, string? Topic, DeadLetterKey Which, DeadLetterCause Cause);

/// <summary>
/// Requests a page of one subscription's dead-lettered messages from the store. The response is a
/// <see cref="DeadLetterPage"/>.
/// </summary>
/// <param name="Name">
/// The subscription name. Null requests the metadata of all subscriptions' dead letters instead, which is returned only
/// if a user command has changed them.
/// </param>
/// <param name="Topic">The subscribed topic; null for all topics.</param>
/// <param name="Causes">
/// The causes to include. Empty includes all causes, and is the only way to include keyed values.
/// </param>
internal sealed record DeadLetterQuery(string? Name, string? Topic, params DeadLetterCause[] Causes)
{
    /// <summary>Restricts the result to one log position; null for all.</summary>
    public long? Position { get; init; }

    /// <summary>Restricts the messages to these row numbers; null for all.</summary>
    public IReadOnlyCollection<long>? Numbers { get; init; }

    /// <summary>Requests only <see cref="DeadLetterPage.Summaries"/> of the subscription, in a single page.</summary>
    public bool IsMetadataOnly { get; init; }

    /// <summary>How much of each summary a query with <see cref="IsMetadataOnly"/> reads.</summary>
    public DeadLetterDetail Detail { get; init; }

    /// <summary>
    /// Restricts a query with <see cref="IsMetadataOnly"/> to the dead letter with this message id; null for all.
    /// </summary>
    public MessageId? Message { get; init; }
}

/// <summary>The response to a <see cref="DeadLetterQuery"/>.</summary>
/// <param name="Messages">The dead letters of one subscription.</param>
/// <param name="Metadata">The metadata for all subscriptions; null if no user command has changed it.</param>
/// <param name="CommandCount">The number of user commands that the store has executed.</param>
internal sealed record DeadLetterPage(
    IReadOnlyList<DeadLetterEntry> Messages, IReadOnlyList<DeadLetterMetadata>? Metadata = null, long CommandCount = 0)
{
    /// <summary>A description of each damaged dead letter that the page omits.</summary>
    public IReadOnlyList<string> Defects { get; init; } = [];

    /// <summary>The result of a query with <see cref="DeadLetterQuery.IsMetadataOnly"/>.</summary>
    public IReadOnlyList<DeadLetterSummary> Summaries { get; init; } = [];
}

/// <summary>A user's request to retry or discard dead letters.</summary>
/// <param name="Name">The subscription name.</param>
/// <param name="Topic">The subscribed topic; null for all topics.</param>
/// <param name="Messages">The affected messages; null for all.</param>
/// <param name="Cause">
/// <see cref="DeadLetterCause.Asked"/> to retry, or <see cref="DeadLetterCause.None"/> to discard.
/// </param>
internal sealed record DeadLetterCommand(
    string Name, string? Topic, DeadLetterCause Cause, IReadOnlySet<MessageId>? Messages)
{
    public DeadLetterCommand(string name, string? topic, MessageId? message, DeadLetterCause cause)
        : this(name, topic, cause, message is { } id ? new HashSet<MessageId> { id } : null)
    {
    }

    public bool Affects(MessageId message) => Messages?.Contains(message) ?? true;
}
