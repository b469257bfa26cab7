using System.IO.Hashing;
using System.Text;
using Akka.Event;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Groups;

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

    /// <summary>The hashes of the handler classes, which keep the advertisement of many groups small.</summary>
    public IReadOnlyList<uint> ClassHashes { get; } = [.. classes.Select(HashOf).Distinct()];

    /// <summary>Returns the class that contains a function, instead of the compiler's class for a lambda.</summary>
    public static Type? ClassOf(Delegate function)
    {
        var type = function.Method.DeclaringType;
        while (type is { Name: ['<', ..], DeclaringType: { } outer }) type = outer;
        return type;
    }

    public void Check(NodeAdvertisement node, GroupMembershipDto member)
    {
        if (_hasWarned || !IsOtherApplication(node) || !SharesNoClassWith(member)) return;
        _hasWarned = true;
        log.Warning(
            "The applications '{Application}' and '{OtherApplication}' (node {Node}) both use the name '{Name}', with "
                + "different handler classes, so {Consequence}. If {Classes} does other work, give it another name. "
                + "Ignore this warning if an application is being renamed",
            application, node.Application, node.Name, definition.Name,
            definition.IsSingleton ? "only one of their singleton tasks runs"
                : $"each receives only a part of the topic '{definition.Topic}'",
            string.Join(" or ", classes.Select(type => type.Name).Distinct()));
    }

    /// <summary>Includes the assembly, because two applications can declare classes with equal full names.</summary>
    private static uint HashOf(Type type) =>
        XxHash32.HashToUInt32(Encoding.UTF8.GetBytes($"{type}, {type.Assembly.GetName().Name}"));

    /// <summary>False for a node of an earlier release, which advertises no application.</summary>
    private bool IsOtherApplication(NodeAdvertisement node) =>
        application is not null && node.Application is not null && node.Application != application;

    private bool SharesNoClassWith(GroupMembershipDto member) =>
        ClassHashes.Count > 0 && member.Handlers is [_, ..] others && !others.Any(ClassHashes.Contains);
}
