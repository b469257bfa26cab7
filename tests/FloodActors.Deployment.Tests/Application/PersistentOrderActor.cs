using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace FloodActors.Deployments;

/// <summary>Persists each order, and so stashes its mailbox. An order is handled when the journal has it.</summary>
internal sealed class PersistentOrderActor : ReceivePersistentActor
{
    private static readonly string s_journal = $"ledger.class = \"{typeof(HandlingJournal).AssemblyQualifiedName}\"";

    public PersistentOrderActor(Receiver receiver)
    {
        (JournalPluginId, SnapshotPluginId) = ("ledger", "akka.persistence.no-snapshot-store");
        Command<TopicMessage<OrderBody>>(message => Persist(new Entry(receiver, message), _ => { }));
        Command<MessageContext<OrderBody>>(context => Persist(new Entry(receiver, context), _ => Sender.Tell("done")));
        Command<FloodEvent>(receiver.OnEvent);
    }

    public override string PersistenceId => Self.Path.Name;

    public static IActorRef Start(ActorSystem system, Receiver receiver)
    {
        system.Settings.InjectTopLevelFallback(s_journal);
        // The extension changes the configuration too, which is not thread-safe.
        Persistence.Instance.Apply(system);
        return system.ActorOf(Props.Create<PersistentOrderActor>(receiver), receiver.Name);
    }

    private sealed record Entry(Receiver Receiver, object Delivery);

    /// <summary>Writes to the ledger, as slowly as the other handlers do.</summary>
    private sealed class HandlingJournal : MemoryJournal
    {
        protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
            IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
        {
            var entries = messages.SelectMany(write => (IEnumerable<IPersistentRepresentation>)write.Payload);
            foreach (var (receiver, delivery) in entries.Select(entry => (Entry)entry.Payload))
                await receiver.OnAny(delivery);
            return null!;
        }
    }
}
