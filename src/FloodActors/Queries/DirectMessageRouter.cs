using System.Diagnostics;
using System.Threading.Channels;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Presence;
using FloodActors.Wire;

namespace FloodActors.Queries;

/// <summary>
/// Delivers each direct message once. The router sends an addressed message along a shortest path, and repeats it with
/// exponential backoff until the recipient acknowledges it. Nodes to which there is no such path are served by
/// <see cref="FallbackMessageSender"/>.
/// </summary>
/// <remarks>
/// An acknowledgement is the 16-byte message id, sent back along the same path. A response also acknowledges its
/// request, so a request gets an explicit acknowledgement only if it arrives a second time.
/// </remarks>
internal sealed class DirectMessageRouter
{
    private const int IdBytes = 16;
    private const int FirstRetryMs = AddressedMessageTicket.MinRetryMs;
    private const int MaxRetryMs = 4000;

    /// <summary>How often the unacknowledged messages are checked, while there are any.</summary>
    private const int RetryCheckMs = 50;

    /// <summary>The most received messages that may wait to be decoded. The senders of further ones retry.</summary>
    private const int MaxQueued = 2048;

    /// <summary>While the unacknowledged responses take this many bytes, further responses are not retried.</summary>
    private const int MaxRetriedResponseBytes = 128 << 20;

    /// <summary>The accounted size of an unacknowledged response without its encoding.</summary>
    private const int ResponseOverheadBytes = 2048;

    private readonly Lock _gate = new();
    private readonly Flood _flood;
    private readonly PresenceService _presence;
    private readonly FallbackMessageSender _fallback;
    private readonly Action<DirectMessage, ulong[]?, long> _onMessage;
    private readonly Channel<ArrivedRecord> _received = Channel.CreateBounded<ArrivedRecord>(MaxQueued);
    private readonly RequestDeduplicator _requests = new();
    private readonly Dictionary<Guid, Transmission> _unacknowledged = [];

    // The Stopwatch timestamp at which each unreleased request arrived, and the time that it had already used. Its
    // response has only the rest of the timeout.
    private readonly Dictionary<Guid, (long At, long ElapsedMs)> _arrivals = [];

    // Unbounded, but while the node is blocked only new queries and answers enter: retries and acknowledgements stop.
    private readonly Channel<OutgoingRecord> _outgoing =
        Channel.CreateUnbounded<OutgoingRecord>(new UnboundedChannelOptions { SingleReader = true });

    private bool _isRetrying;
    private int _retriedResponseBytes;

    /// <summary>Creates a router. Call <see cref="StartAsync"/> before sending.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="presence">Provides the paths.</param>
    /// <param name="onMessage">
    /// Called once for each message for this node, with the path back to its sender if it was an addressed message,
    /// and the <see cref="Stopwatch"/> timestamp of its arrival. Each request must lead to a response, or to
    /// <see cref="Release"/>.
    /// </param>
    public DirectMessageRouter(Flood flood, PresenceService presence, Action<DirectMessage, ulong[]?, long> onMessage)
    {
        (_flood, _presence, _onMessage) = (flood, presence, onMessage);
        _fallback = new FallbackMessageSender(
            flood, presence.Address, message => Deliver(message, null, Stopwatch.GetTimestamp()));
    }

    /// <summary>Starts receiving messages.</summary>
    public async Task StartAsync()
    {
        await _flood.Invoke(node => node.State.Addressed.Receivers[DirectMessage.Topic] =
            record => _received.Writer.TryWrite(new(record, Stopwatch.GetTimestamp()))).ConfigureAwait(false);
        _flood.Tell((node, _) => node.State.Addressed.PeerLeft =
            incarnation => ThreadPool.UnsafeQueueUserWorkItem(_presence.OnPeerLeft, incarnation, preferLocal: false));
        BackgroundWork.AfterEnd(_flood, () => _received.Writer.Complete());
        BackgroundWork.AfterEnd(_flood, () => _outgoing.Writer.Complete());
        BackgroundWork.Start(_flood, "send queries and answers", SendBatchesAsync);
        BackgroundWork.Start(_flood, "receive queries and answers", ReceiveAsync);
        await _fallback.StartAsync().ConfigureAwait(false);
    }

    /// <summary>Sends a message, and retries until every recipient has it or its lifetime ends.</summary>
    /// <param name="message">The message.</param>
    /// <param name="replyPath">For a response, the reversed path of its request, if the request had one.</param>
    /// <param name="onFailure">Called if the message cannot be encoded or is too large.</param>
    public void Send(DirectMessage message, ulong[]? replyPath, Action<Exception> onFailure)
    {
        byte[] bytes;
        try
        {
            bytes = (message with { To = [] }).Encode();
        }
        catch (InvalidOperationException e)
        {
            onFailure(e);
            return;
        }
        var isResponse = message.RequestId is not null;
        if (bytes.Length > AddressedRecord.MaxBodyBytes || (isResponse && replyPath is null))
        {
            if (isResponse) Release(message);
            SendByFallback(message, onFailure);
            return;
        }
        var transmission = new Transmission(message, bytes, replyPath, onFailure, ElapsedMsOf(message));
        bool wasRetrying;
        lock (_gate)
        {
            if (isResponse && _retriedResponseBytes >= MaxRetriedResponseBytes)
            {
                Release(message);
            }
            else
            {
                _unacknowledged.Add(message.Id, transmission);
                if (isResponse) _retriedResponseBytes += ResponseOverheadBytes + bytes.Length;
            }
            (wasRetrying, _isRetrying) = (_isRetrying, true);
        }
        // Try the request's path first, because it has just worked. Retries use the current topology.
        if (replyPath is not null) Enqueue(replyPath, bytes, transmission);
        else Route(transmission, message.To);
        if (!wasRetrying) BackgroundWork.Start(_flood, "repeat queries and answers", RetryAsync);
    }

    /// <summary>Ends the retries of a message.</summary>
    public void StopSending(Guid message)
    {
        lock (_gate)
        {
            if (!_unacknowledged.Remove(message, out var sent) || sent.Message.RequestId is null) return;
            _retriedResponseBytes -= ResponseOverheadBytes + sent.Bytes.Length;
            Release(sent.Message);
        }
    }

    /// <summary>True if a reachable node has yet to acknowledge a response.</summary>
    public bool HasUnacknowledgedResponses()
    {
        List<DirectMessage> sent;
        lock (_gate) sent = [.. _unacknowledged.Values.Select(one => one.Message)];
        return sent.Exists(message => message.RequestId is not null && _presence.IsReachable(message.To[0]));
    }

    /// <summary>Lets the id of a received request expire.</summary>
    /// <param name="message">The request or its response.</param>
    public void Release(DirectMessage message)
    {
        var request = message.RequestId ?? message.Id;
        lock (_gate)
        {
            _requests.Release(request, message.LifetimeMs, Environment.TickCount64);
            _arrivals.Remove(request);
        }
    }

    /// <summary>Returns how much of a message's timeout is known to have passed.</summary>
    private long ElapsedMsOf(DirectMessage message)
    {
        if (message.RequestId is not { } request) return 0;
        lock (_gate)
            return _arrivals.TryGetValue(request, out var arrival)
                ? arrival.ElapsedMs + (long)Stopwatch.GetElapsedTime(arrival.At).TotalMilliseconds : 0;
    }

    /// <summary>Makes one attempt. An unreachable recipient is skipped, because it may be back at the next.</summary>
    private void Route(Transmission transmission, string[] recipients)
    {
        List<string>? others = null;
        foreach (var address in recipients)
        {
            var path = _presence.PathTo(address, out var isReachable) ?? transmission.ReplyPath;
            if (path is not null) Enqueue(path, transmission.Bytes, transmission);
            else if (isReachable) (others ??= []).Add(address);
        }
        if (others is null) return;
        // The fallback sender takes over these recipients, so they need no further attempt.
        foreach (var address in others) OnAcknowledged(transmission.Message.Id, AddressedRecord.NodeIdOf(address));
        SendByFallback(transmission.Message with { To = [.. others] }, transmission.OnFailure);
    }

    private void SendByFallback(DirectMessage message, Action<Exception> onFailure) =>
        BackgroundWork.Start(_flood, "send a query or an answer", async () =>
        {
            try
            {
                await _fallback.SendAsync(message).ConfigureAwait(false);
            }
            catch (InvalidOperationException e)
            {
                onFailure(e);
            }
        });

    private void Enqueue(ulong[] path, byte[] body, Transmission? source = null) =>
        _outgoing.Writer.TryWrite(new(new AddressedRecord(0, path, DirectMessage.Topic, body), source));

    /// <summary>
    /// Passes the queued records to the node, in batches that fill about half a frame. A batch is complete before it
    /// enters the node's mailbox, so no record overtakes a message that its sender has published.
    /// </summary>
    private async Task SendBatchesAsync()
    {
        while (await _outgoing.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            List<OutgoingRecord> batch = [];
            var remainingBytes = _flood.Settings.MaxFrame / 2;
            while (remainingBytes > 0 && _outgoing.Reader.TryRead(out var next))
            {
                batch.Add(next);
                remainingBytes -= next.Record.Body.Length;
            }
            // Wait after a full batch, so that the links can take records before a burst overflows their queues.
            if (remainingBytes > 0) _flood.Tell((node, now) => SendBatch(node, batch, now));
            else await _flood.Invoke(node => SendBatch(node, batch, node.At)).ConfigureAwait(false);
        }
    }

    /// <summary>Runs on the node's actor. Returns false if the node has stopped.</summary>
    private static bool SendBatch(Node node, List<OutgoingRecord> batch, MonotonicAndWallTime now)
    {
        return node.SendAddressed(Records(), now);

        // The node handles each record before it takes the next, so the ticket then has the result.
        IEnumerable<(AddressedRecord, AddressedMessageTicket?)> Records()
        {
            foreach (var (record, source) in batch)
            {
                var ticket = source?.TicketFor(record.Path[^1], now.Now);
                yield return (record, ticket);
                if (ticket?.PostponedMs is { } delayMs) source!.RetryEarly(delayMs);
            }
        }
    }

    private async Task RetryAsync()
    {
        while (true)
        {
            await Task.Delay(RetryCheckMs).ConfigureAwait(false);
            var now = Environment.TickCount64;
            List<(Transmission, string[])> due;
            lock (_gate)
            {
                _isRetrying = _unacknowledged.Count > 0;
                if (!_isRetrying) return;
                due = [.. _unacknowledged.Values.Where(one => one.RetryAt <= now).Select(one => (one, one.Missing))];
            }
            if (due.Count == 0) continue;
            // Wait for the node, so that copies do not pile up in the mailbox of a blocked one.
            Task probe = _flood.Invoke(_ => true);
            await probe.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (transmission, recipients) in due)
            {
                if (probe.Exception?.InnerException is { } ended) transmission.OnFailure(ended);
                if (!probe.IsFaulted && transmission.TryScheduleRetry(now)) Route(transmission, recipients);
                else StopSending(transmission.Message.Id);
            }
        }
    }

    private async Task ReceiveAsync()
    {
        while (await _received.Reader.WaitToReadAsync().ConfigureAwait(false))
            while (_received.Reader.TryRead(out var next)) Receive(next.Record, next.ArrivedAt);
    }

    private void Receive(AddressedRecord record, long arrivedAt)
    {
        var sender = record.Path[0];
        if (record.Body.Length == IdBytes)
        {
            OnAcknowledged(new Guid(record.Body.Span), sender);
            return;
        }
        if (!DirectMessageCodec.TryDecode(record.Body.Span, out var message, out var problem))
        {
            InvalidRecords.Report(_flood, DirectMessage.Topic, $"the node {sender:x16}", problem);
            return;
        }
        if (message.RequestId is { } request) OnAcknowledged(request, sender);
        // The record is this router's own copy, so its path can be reversed in place.
        var back = record.Path;
        Array.Reverse(back);
        if (!Deliver(message, back, arrivedAt, record.ElapsedMs) || message.RequestId is not null)
            Enqueue(back, message.Id.ToByteArray());
    }

    private void OnAcknowledged(Guid message, ulong node)
    {
        lock (_gate)
            if (_unacknowledged.TryGetValue(message, out var sent) && sent.Acknowledge(node)) StopSending(message);
    }

    /// <summary>Delivers a message to this node. Returns false for a duplicate, which is not delivered.</summary>
    private bool Deliver(DirectMessage message, ulong[]? replyPath, long arrivedAt, long elapsedMs = 0)
    {
        // Responses need no deduplication, because a query takes only the first from each node.
        if (message.RequestId is null)
        {
            lock (_gate)
            {
                if (!_requests.TryAdd(message.Id)) return false;
                _arrivals[message.Id] = (arrivedAt, elapsedMs);
            }
        }
        _onMessage(message, replyPath, arrivedAt);
        return true;
    }

    private readonly record struct ArrivedRecord(AddressedRecord Record, long ArrivedAt);

    /// <summary>A record for the node to send. An acknowledgement has no source.</summary>
    private readonly record struct OutgoingRecord(AddressedRecord Record, Transmission? Source);

    /// <summary>A sent message, with the recipients that have not acknowledged it and its retry schedule.</summary>
    private sealed record Transmission(
        DirectMessage Message, byte[] Bytes, ulong[]? ReplyPath, Action<Exception> OnFailure, long ElapsedMs)
    {
        private readonly List<ulong> _missing = new(Array.ConvertAll(Message.To, AddressedRecord.NodeIdOf));
        private readonly long _deadline =
            Environment.TickCount64 + Math.Min(Message.LifetimeMs, Message.TimeoutMs - ElapsedMs);
        private readonly List<(ulong Node, AddressedMessageTicket Ticket)> _tickets = new(Message.To.Length);
        private int _delayMs = FirstRetryMs;

        public long RetryAt { get; private set; } = Environment.TickCount64 + FirstRetryMs;

        public string[] Missing => [.. Message.To.Where(one => _missing.Contains(AddressedRecord.NodeIdOf(one)))];

        /// <summary>Returns true if the node was the last missing recipient.</summary>
        public bool Acknowledge(ulong node) => _missing.Remove(node) && _missing.Count == 0;

        /// <summary>Returns a recipient's ticket. Runs on the node's actor, and takes the node's time.</summary>
        public AddressedMessageTicket TicketFor(ulong recipient, long now)
        {
            foreach (var (node, ticket) in _tickets)
                if (node == recipient) return ticket;
            _tickets.Add((recipient, new(Message.LifetimeMs, Math.Max(0, _deadline - Environment.TickCount64), now)));
            return _tickets[^1].Ticket;
        }

        /// <summary>
        /// Restarts the backoff, because the node has postponed an attempt. That attempt caused no traffic, and a
        /// backoff would leave the link idle while messages time out.
        /// </summary>
        public void RetryEarly(long delayMs) => (RetryAt, _delayMs) =
            (Math.Min(RetryAt, Environment.TickCount64 + delayMs), delayMs == 0 ? FirstRetryMs / 2 : FirstRetryMs);

        /// <summary>Schedules the retry after the one that is due. Returns false if the lifetime has ended.</summary>
        public bool TryScheduleRetry(long now)
        {
            _delayMs = Math.Min(2 * _delayMs, MaxRetryMs);
            RetryAt = now + _delayMs;
            return now <= _deadline;
        }
    }
}
