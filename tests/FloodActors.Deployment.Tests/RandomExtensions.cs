using System.Security.Cryptography;

namespace FloodActors.Deployments;

internal static class RandomExtensions
{
    /// <summary>Hashes the seed, because <see cref="Random"/> correlates the sequences of consecutive seeds.</summary>
    public static Random FromSeed(int seed) => new(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));

    public static T Pick<T>(this Random random) where T : struct, Enum => random.Pick(Enum.GetValues<T>());

    public static T Pick<T>(this Random random, params T[] values) => values[random.Next(values.Length)];
}
