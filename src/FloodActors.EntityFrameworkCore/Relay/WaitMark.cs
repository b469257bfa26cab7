using System.IO.Hashing;
using System.Text;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The values of <see cref="FloodOutboxMessage.KeptBy"/> in rows that wait for room. Each has a hash of what the relay
/// searches by, so that the table's index finds those rows. The values are stored data, and must never change.
/// </summary>
/// <remarks>
/// The values are positive, so a release that does not know them takes the rows for another run's, and retries them.
/// </remarks>
internal static class WaitMark
{
    /// <summary>The lowest mark. A row that waits for a topic adds the hash of that topic.</summary>
    public const long First = FirstOfSchedule - (1L << 32);

    /// <summary>A row that waits for the schedule adds the hash of its message's key.</summary>
    public const long FirstOfSchedule = long.MaxValue - uint.MaxValue;

    public static long Of(FloodOutboxMessage row) => ReservedTopics.IsScheduled(row.Header)
        ? FirstOfSchedule + XxHash32.HashToUInt32(MessageHeader.KeyOf(row.Header))
        : First + XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(row.Topic));

    /// <summary>Returns the mark that identifies a row's queue. The schedule has one queue for all its keys.</summary>
    public static long QueueOf(FloodOutboxMessage row) =>
        ReservedTopics.IsScheduled(row.Header) ? FirstOfSchedule : Of(row);
}
