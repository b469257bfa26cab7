namespace FloodActors.Deployments;

internal static class RandomExtensions
{
    public static T Pick<T>(this Random random) where T : struct, Enum => random.Pick(Enum.GetValues<T>());

    public static T Pick<T>(this Random random, params T[] values) => values[random.Next(values.Length)];
}
