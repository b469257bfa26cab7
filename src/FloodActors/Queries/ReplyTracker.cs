namespace FloodActors.Queries;

/// <summary>Tracks which recipients of each sent message have acknowledged or answered it. Thread-safe.</summary>
/// <typeparam name="TNode">Identifies a recipient.</typeparam>
internal sealed class ReplyTracker<TNode> where TNode : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, PendingReplies> _pending = [];

    /// <summary>The messages whose replies are being collected.</summary>
    public DirectMessage[] Messages
    {
        get
        {
            lock (_gate) return [.. _pending.Values.Select(replies => replies.Message)];
        }
    }

    /// <summary>Collects the replies to a message until the result is disposed.</summary>
    public PendingReplies Expect(DirectMessage message, TNode[] recipients)
    {
        var replies = new PendingReplies(this, message, recipients);
        lock (_gate) return _pending[message.Id] = replies;
    }

    /// <summary>Records an acknowledgement or a response. Only the first from each recipient counts.</summary>
    public void OnReply(Guid message, TNode node, DirectMessage? response = null)
    {
        PendingReplies? replies;
        lock (_gate)
            if (!_pending.TryGetValue(message, out replies) || !replies.Add(node, response)) return;
        replies.Done.TrySetResult();
    }

    internal sealed class PendingReplies(ReplyTracker<TNode> tracker, DirectMessage message, TNode[] recipients)
        : IDisposable
    {
        private readonly bool[] _hasReplied = new bool[recipients.Length];

        public DirectMessage Message => message;

        /// <summary>The responses in the order of the recipients; null where there is none.</summary>
        public DirectMessage?[] Responses { get; } = new DirectMessage?[recipients.Length];

        /// <summary>Completes when every recipient has replied.</summary>
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Returns true if the reply was the last missing one.</summary>
        public bool Add(TNode node, DirectMessage? response)
        {
            var index = Array.IndexOf(recipients, node);
            if (index < 0 || _hasReplied[index]) return false;
            (_hasReplied[index], Responses[index]) = (true, response);
            return !_hasReplied.Contains(false);
        }

        public void Dispose()
        {
            lock (tracker._gate) tracker._pending.Remove(message.Id);
        }
    }
}
