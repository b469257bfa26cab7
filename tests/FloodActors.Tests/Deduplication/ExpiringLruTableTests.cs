using FloodActors.Deduplication;

namespace FloodActors.Tests.Deduplication;

public sealed class ExpiringLruTableTests
{
    /// <summary>Freed slots keep their keys, and a hint can lie beyond the table after it has been replaced.</summary>
    [Fact]
    public void Lookup_with_any_slot_hint_equals_the_lookup_without_one()
    {
        var (random, table) = (new Random(1), new ExpiringLruTable(maxAgeMs: 1000, salt: 1));
        MessageId[] keys = [.. Enumerable.Range(0, 20).Select(i => new MessageId(0, (ulong)i))];
        for (var step = 0; step < 300; step++)
        {
            foreach (var key in keys)
            {
                for (var hint = 0; hint < 2 * keys.Length; hint++)
                    Assert.Equal(table.Find(key), table.FindAddedAfter(hint, key));
            }
            var changed = keys[random.Next(keys.Length)];
            var slot = table.Find(changed, out var hash);
            if (slot == ExpiringLruTable.None) table.Add(changed, hash, maxCapacity: keys.Length);
            else if (table.IsPinned(slot)) table.Unpin(slot);
            else table.Remove(slot);
        }
    }
}
