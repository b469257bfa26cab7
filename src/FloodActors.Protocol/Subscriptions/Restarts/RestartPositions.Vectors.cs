using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <content>Builds each <see cref="SubscriberPosition.Handled"/> vector for a node without a store.</content>
internal sealed partial class RestartPositions
{
    /// <summary>The limits on what <see cref="CoverEvicted"/> adds, so that all positions fit in one record.</summary>
    private const int MaxEvictedOrigins = 32, MaxEvictedEntries = 4096;

    /// <summary>Translates log positions into version vectors, in one pass over the messages in memory.</summary>
    private void SetVersionVectors(List<SubscriberPosition> positions)
    {
        var byTopic = positions.ToLookup(position => topics.Watch(position.Subject));
        var vectors = byTopic.ToDictionary(topic => topic.Key, _ => new Dictionary<ulong, long>());
        var next = 0L;
        foreach (var position in positions.OrderBy(position => position.Point.Position))
        {
            ReadUpTo(position.Point.Position);
            var inherited = position.Handled;
            position.Handled = new(vectors[topics.Watch(position.Subject)]);
            // Keep the earlier run's entries, because the peers may not yet have repeated their messages. After the
            // startup, an origin without messages in the log is dropped, which bounds the vector.
            foreach (var (origin, number) in inherited)
            {
                if (position.Handled.TryGetValue(origin, out var highest) || IsStarting)
                    position.Handled[origin] = Math.Max(highest, number);
            }
        }
        ReadUpTo(log.Next);

        void ReadUpTo(long end)
        {
            foreach (var message in log.Read(next, end).Where(message => message.Number > 0))
            {
                foreach (var topic in topics.Matching(message).Append(topics.WholeLog))
                {
                    if (!vectors.TryGetValue(topic, out var vector)) continue;
                    var origin = message.Author.Incarnation;
                    if (message.Number > vector.GetValueOrDefault(origin)) vector[origin] = message.Number;
                    else ExcludeLate(byTopic[topic], message);
                }
            }
            next = end;
        }
    }

    /// <summary>
    /// Extends the vectors over handled messages that have left memory, because a peer may still have them. Every
    /// subscriber has finished an origin's messages before the first one that any of them has left unhandled.
    /// The positions must be ordered by rank, because earlier ranks get the limited entries first.
    /// </summary>
    private void CoverEvicted(List<SubscriberPosition> positions, List<VersionVectorEntry> received)
    {
        var budget = MaxEvictedEntries;
        foreach (var rank in positions.GroupBy(position => position.DropRank))
        {
            var mostRecent = received.OrderBy(entry => entry.AgeMs)
                .Take(Math.Min(MaxEvictedOrigins, budget / rank.Count()));
            foreach (var (origin, highest, _) in mostRecent)
            {
                var finished = Math.Min(highest, Unhandled?.FirstNumberOf(origin) - 1 ?? highest);
                foreach (var position in rank)
                    position.Handled[origin] = Math.Max(finished, position.Handled.GetValueOrDefault(origin));
                budget -= rank.Count();
            }
        }
    }

    /// <summary>Lowers the vectors of subscribers that stopped before a message arrived out of order.</summary>
    private static void ExcludeLate(IEnumerable<SubscriberPosition> positions, FloodMessage late)
    {
        foreach (var position in positions)
        {
            if (position.Point.Position <= late.Position && position.HasHandled(late))
                position.Handled[late.Author.Incarnation] = late.Number - 1;
        }
    }
}
