namespace FloodActors.Deduplication;

/// <summary>
/// A salted hash of message ids, which prevents hash flooding. A hostile node can craft ids (XXH128 has no secret) that
/// all fall into one bucket of an unsalted table. The same salt gives the same hashes, so seeded simulations are
/// reproducible.
/// </summary>
/// <remarks>
/// Uses multiply-and-fold, as in wyhash: the 128-bit product of the two halves, each XORed with its part of the salt. A
/// sum of products or an XOR of the halves would be cheaper, but would allow ids that collide under every salt.
/// </remarks>
internal readonly struct SaltedMessageIdHasher(ulong salt)
{
    private readonly ulong _high = Mix(salt + 0x9E3779B97F4A7C15UL);
    private readonly ulong _low = Mix(salt + 0x3C6EF372FE94F82AUL);

    public uint Of(in MessageId id)
    {
        var high = Math.BigMul(id.High ^ _high, id.Low ^ _low, out var low);
        return (uint)((high ^ low) >> 32);
    }

    // Scrambles the salt, so that simple test salts such as 1, 2 and 3 work as well as random ones. This is the
    // finalizer of SplitMix64 (Steele, Lea, Flood 2014).
    private static ulong Mix(ulong x)
    {
        x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9UL;
        x = (x ^ (x >> 27)) * 0x94D049BB133111EBUL;
        return x ^ (x >> 31);
    }

    /// <summary>
    /// Adapts the hash for use in .NET dictionaries. Like <see cref="MessageId.GetHashCode"/>, it keeps each block of
    /// consecutive ids in adjacent buckets.
    /// </summary>
    internal sealed class SaltedMessageIdComparer(ulong salt) : IEqualityComparer<MessageId>
    {
        private readonly SaltedMessageIdHasher _hash = new(salt);

        public bool Equals(MessageId x, MessageId y) => x == y;

        public int GetHashCode(MessageId id) =>
            (int)(_hash.Of(new MessageId(id.High, id.Low / MessageId.HashBlockSize))
                + (id.Low % MessageId.HashBlockSize));
    }
}
