using FloodActors.Keys;

namespace FloodActors.Simulation;

/// <summary>The latest value of a key on a node.</summary>
internal readonly record struct ExpectedKeyState((long, ulong) Version, bool IsRemoval, long SizeInBytes)
{
    /// <summary>
    /// When the node stored this tombstone, in UTC ticks, if the tombstone marks an expired value. Otherwise null.
    /// </summary>
    public long? ExpiredTicks { get; private init; }

    /// <summary>The id of the message that carries the value: the author's incarnation and the key's version.</summary>
    public MessageId Id => new(Version.Item2, (ulong)Version.Item1);

    public static ExpectedKeyState Of(FloodMessage message) =>
        new(KeyedValues.VersionOf(message), message.IsRemoval, message.AccountedSize + KeyTable.Overhead)
        {
            ExpiredTicks = KeyedValues.IsExpiry(message) ? message.ReceivedTicks : null,
        };
}
