using FloodActors.Keys;

namespace FloodActors.Simulation;

/// <summary>Helpers that identify and order keyed values.</summary>
internal static class KeyedValues
{
    public static byte[] BodyOf(SimulatedKeyWrite key)
    {
        var body = new byte[key.Size];
        new SeededRandom((ulong)SimWorld.Micros(key.At) ^ ((ulong)key.Node << 40)).Fill(body);
        return body;
    }

    public static string NameOf(FloodMessage message) => $"{message.Topic}/{message.Key}";

    public static (long, ulong) VersionOf(FloodMessage message) =>
        (MessageHeader.VersionOf(message.Header, out _), message.Author.Incarnation);

    public static bool IsExpiry(FloodMessage message) => ExpiryTombstones.IsExpiry(message.Header);
}
