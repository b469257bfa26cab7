using System.Text.RegularExpressions;

namespace FloodActors.Compatibility;

/// <summary>A way in which the current build behaves differently from earlier releases on purpose.</summary>
/// <param name="Releases">The versions that behave differently.</param>
/// <param name="Probes">A regular expression for the start of the probes' names.</param>
/// <param name="Result">The probes' current result; null if the comparison with another release checks it.</param>
/// <param name="Reason">Why the behaviour has changed.</param>
public sealed partial record IntendedDifference(string[] Releases, string Probes, string? Result, string Reason)
{
    private const string Main5 = "0.2.0-main.5";
    private const string Main6 = "0.2.0-main.6";
    private const string Main7 = "0.2.0-main.7";
    private const string Main8 = "0.2.0-main.8";
    private const string Main9 = "0.2.0-main.9";
    private const string Main10 = "0.2.0-main.10";

    /// <summary>Remove the entries of a release when it is no longer one of the last four.</summary>
    public static IReadOnlyList<IntendedDifference> All { get; } = [];

    public bool Covers(string probe) => Regex.IsMatch(probe, $"^({Probes})");

    public bool Allows(string probe, string? result) => Covers(probe) && (Result is null || Result == result);
}
