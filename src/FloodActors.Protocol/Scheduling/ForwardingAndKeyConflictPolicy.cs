using FloodActors.Keys;

namespace FloodActors.Scheduling;

/// <summary>
/// The two rules that a simulation can replace, to show that its checks detect a wrong one: the
/// <see cref="FloodRule"/>, and the rule for keys, <see cref="KeyMap.IsNewer"/>.
/// </summary>
internal class ForwardingAndKeyConflictPolicy : FloodRule
{
    /// <summary>The production rules.</summary>
    public static ForwardingAndKeyConflictPolicy Flood { get; } = new();

    /// <summary>True if a value of a key wins over the current one.</summary>
    public virtual bool IsNewer(long version, ulong incarnation, KeyEntry present) =>
        KeyMap.IsNewer(version, incarnation, present);
}
