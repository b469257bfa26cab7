using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Batches the log records that report handled messages and attempt counts to the other members. The pending batch is
/// sent before any other record, so a reader of that record knows everything that this member had finished.
/// </summary>
internal sealed class GroupRecordBatcher(GroupContext context)
{
    /// <summary>The most messages in one record.</summary>
    public const int MaxBatch = 500;

    /// <summary>
    /// A batch is sent as soon as the error texts of its failed attempts total this many characters. The batch becomes
    /// one log record, which is lost if it exceeds the 256 KiB limit of the topic for group records, or a peer's
    /// <c>max-message-size</c>. This limit is much lower, because JSON escaping can take six bytes for each character.
    /// </summary>
    private const int MaxErrorChars = 4_000;

    private readonly List<MessageId> _completed = [];
    private readonly List<MessageId> _contentIds = [];
    private readonly List<AttemptRecord> _attempts = [];
    private readonly Dictionary<MessageId, MessageOutcome> _outcomes = [];
    private int _errorChars;
    private long _batchStartedAt;
    private long _lastTicket;

    public bool HasPending => _completed.Count + _contentIds.Count + _attempts.Count > 0;

    public void AddCompleted(MessageId id)
    {
        if (!HasPending) _batchStartedAt = context.Now;
        _completed.Add(id);
        if (_completed.Count >= MaxBatch) SendPending();
    }

    /// <summary>Reports a message under its content id and, if it has a number, its sequence id.</summary>
    public void AddCompleted(MessageId contentId, MessageId sequenceId)
    {
        if (!HasPending) _batchStartedAt = context.Now;
        _contentIds.Add(contentId);
        if (sequenceId.Low != 0) AddCompleted(sequenceId);
        if (_contentIds.Count >= MaxBatch) SendPending();
    }

    /// <summary>
    /// Notes how a message has ended, such as succeeded or cancelled, for the record that reports it as finished. Call
    /// this method just before <c>AddCompleted</c>, which may send that record at once.
    /// </summary>
    public void AddOutcome(MessageId id, MessageOutcome outcome) => _outcomes[id] = outcome;

    public void AddAttempt(AttemptRecord attempt)
    {
        if (!HasPending) _batchStartedAt = context.Now;
        _attempts.Add(attempt);
        _errorChars += (attempt.Error?.Length ?? 0) + (attempt.Detail?.Length ?? 0);
        if (_attempts.Count >= MaxBatch || _errorChars >= MaxErrorChars) SendPending();
    }

    public void Send(GroupMessage record)
    {
        SendPending();
        context.Driver.Append(record);
    }

    /// <summary>
    /// Asks the driver to make all records so far durable. Returns a ticket that identifies the driver's completion
    /// callback.
    /// </summary>
    public long Flush()
    {
        SendPending();
        context.Driver.Flush(++_lastTicket);
        return _lastTicket;
    }

    public void Tick()
    {
        if (HasPending && context.Now - _batchStartedAt >= context.Timeouts.ReportDelayMs) SendPending();
    }

    public void SendPending()
    {
        if (_attempts.Count > 0) context.Driver.Append(new AttemptsRecorded([.. _attempts]));
        if (_completed.Count + _contentIds.Count > 0)
        {
            context.Driver.Append(new WorkCompleted([.. _completed])
            {
                ContentIds = [.. _contentIds], Outcomes = new Dictionary<MessageId, MessageOutcome>(_outcomes),
            });
        }
        _errorChars = 0;
        _outcomes.Clear();
        _attempts.Clear();
        _completed.Clear();
        _contentIds.Clear();
    }
}
