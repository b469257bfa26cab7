using System.IO.Hashing;
using System.Text;
using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Warns once if another application uses the name of this member's group or singleton task for other work. The
/// members still cooperate, because an application that was renamed in a rolling update looks the same.
/// </summary>
/// <param name="definition">The group.</param>
/// <param name="application">This node's application.</param>
/// <param name="classes">The member's handler classes.</param>
/// <param name="log">The member's log.</param>
internal sealed class NameConflictDetector(
    GroupDefinition definition, string? application, IReadOnlyList<Type> classes, ILoggingAdapter log)
{
    private bool _hasWarned;

    public string? Application => application;

    /// <summary>
    /// The hashes of the handler classes, which the member's checkpoints list. This library's scheduler has none,
    /// because all applications share it, whatever its class is called in their release.
    /// </summary>
    public IReadOnlyList<uint> ClassHashes { get; } =
        [.. classes.Where(type => type.Assembly != typeof(Flood).Assembly).Select(HashOf).Distinct()];

    /// <summary>Returns the class that contains a function, instead of the compiler's class for a lambda.</summary>
    public static Type? ClassOf(Delegate function)
    {
        var type = function.Method.DeclaringType;
        while (type is { Name: ['<', ..], DeclaringType: { } outer }) type = outer;
        return type;
    }

    public void Check(CheckpointDto other)
    {
        if (_hasWarned || other.State == (int)GroupState.Stopped) return;
        if (!IsOtherApplication(other) || !SharesNoClassWith(other)) return;
        _hasWarned = true;
        log.Warning(
            "The applications '{Application}' and '{OtherApplication}' (node {Node}) both use the name '{Name}', with "
                + "different handler classes, so {Consequence}. If {Classes} does other work, give it another name. "
                + "Ignore this warning if an application is being renamed",
            application, UntrustedTextSanitizer.Escape(other.Application), UntrustedTextSanitizer.Escape(other.Node),
            definition.Name,
            definition.IsSingleton ? "only one of their singleton tasks runs"
                : $"each receives only a part of the topic '{definition.Topic}'",
            string.Join(" or ", classes.Select(type => type.Name).Distinct()));
    }

    /// <summary>Includes the assembly, because two applications can declare classes with equal full names.</summary>
    private static uint HashOf(Type type) =>
        XxHash32.HashToUInt32(Encoding.UTF8.GetBytes($"{type}, {type.Assembly.GetName().Name}"));

    /// <summary>False for a stored checkpoint that names no application.</summary>
    private bool IsOtherApplication(CheckpointDto other) =>
        application is not null && other.Application is not null && other.Application != application;

    private bool SharesNoClassWith(CheckpointDto other) =>
        ClassHashes.Count > 0 && other.Handlers is [_, ..] hashes && !hashes.Any(ClassHashes.Contains);
}
