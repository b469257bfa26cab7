using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Event;

namespace FloodActors.Actors;

/// <summary>
/// The mailbox of a node's actors, which bounds the number of messages from peers.
/// <para>
/// Flow control bounds the messages that the node's own actors exchange, but a misbehaving peer can send without limit.
/// The mailbox therefore holds at most <c>foreign-limit</c> link messages and drops the rest. The link treats the drops
/// as packet loss: it retransmits or closes.
/// </para>
/// <para>
/// A subscriber's request for a batch overtakes the links' messages, though never a command. Otherwise a busy node
/// would ingest a whole window from every link for each batch that it delivers, and outrun any handler.
/// </para>
/// </summary>
public sealed class FloodMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<FloodMailbox.Queue>
{
    /// <summary>The configuration path of the mailbox.</summary>
    public const string ConfigPath = "flood.mailbox";

    /// <inheritdoc/>
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) =>
        new Queue((Config ?? Config.Empty).GetInt("foreign-limit", 1024), system.DeadLetters);

    /// <summary>
    /// The mailbox's queue. It limits the number of queued messages from peers, and accepts local messages without
    /// limit.
    /// </summary>
    public sealed class Queue(int limit, IActorRef deadLetters) : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly ConcurrentQueue<Envelope> _queue = new();
        private readonly ConcurrentQueue<Envelope> _requests = new();
        private int? _requestsDue; // how many requests precede the next other message, which must not starve either
        private int _commands;
        private int _foreign;

        /// <inheritdoc/>
        public bool HasMessages => !_queue.IsEmpty || !_requests.IsEmpty;

        /// <inheritdoc/>
        public int Count => _queue.Count + _requests.Count;

        /// <inheritdoc/>
        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            if (envelope.Message is LinkLetter && Interlocked.Increment(ref _foreign) > limit)
            {
                Interlocked.Decrement(ref _foreign);
                return;
            }
            if (envelope.Message is FloodCommand) Interlocked.Increment(ref _commands);
            var overtakes = envelope.Message is SubscriberBatchRequest && Volatile.Read(ref _commands) == 0;
            (overtakes ? _requests : _queue).Enqueue(envelope);
        }

        /// <inheritdoc/>
        public bool TryDequeue(out Envelope envelope)
        {
            if (_queue.IsEmpty) return _requests.TryDequeue(out envelope);
            // Every request that was sent before the first other message is counted, so none is overtaken.
            _requestsDue ??= _requests.Count;
            if (_requestsDue-- > 0) return _requests.TryDequeue(out envelope);
            _requestsDue = null;
            if (!_queue.TryDequeue(out envelope)) return false;
            if (envelope.Message is FloodCommand) Interlocked.Decrement(ref _commands);
            if (envelope.Message is LinkLetter) Interlocked.Decrement(ref _foreign);
            return true;
        }

        /// <inheritdoc/>
        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out var envelope))
            {
                if (envelope.Message is LinkLetter) continue;
                deadLetters.Tell(new DeadLetter(envelope.Message, envelope.Sender, owner), envelope.Sender);
            }
        }
    }
}

/// <summary>The deployment settings of a node's actors.</summary>
internal static class NodeActorPropsExtensions
{
    /// <summary>Deploys the actor locally, on the flood's dispatcher, with a <see cref="FloodMailbox"/>.</summary>
    public static Props OfNode(this Props props) =>
        props.WithDeploy(Deploy.Local).WithMailbox(FloodMailbox.ConfigPath)
            .WithDispatcher(HandOverExecutorConfigurator.ConfigPath);
}
