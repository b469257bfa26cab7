using System.Reflection;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>
/// An <see cref="IGroupDriver"/> that only records its calls, for tests of one part of the consumer group state
/// machine. Test payloads are numbers, which also serve as their ordering key hashes.
/// </summary>
public class RecordingGroupDriver : DispatchProxy
{
    private readonly List<(string Method, object? Argument)> _calls = [];

    internal static GroupContext NewContext(GroupTimeouts? timeouts = null, string[]? voters = null) => new(
        new Member(1, "node1"), new GroupDefinition("jobs", "group", "", voters ?? []), new DeliveryPolicy(),
        timeouts ?? new(), Create<IGroupDriver, RecordingGroupDriver>())
    {
        Now = 100_000,
    };

    /// <summary>Returns the first argument of each call of a driver method so far, if it has the given type.</summary>
    internal static List<T> CallsOf<T>(GroupContext context, string method) =>
    [
        .. ((RecordingGroupDriver)context.Driver)._calls.Where(call => call.Method == method)
            .Select(call => call.Argument).OfType<T>(),
    ];

    /// <summary>Returns the number of calls of a driver method so far.</summary>
    internal static int CountOf(GroupContext context, string method) =>
        ((RecordingGroupDriver)context.Driver)._calls.Count(call => call.Method == method);

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        _calls.Add((targetMethod!.Name, args?.FirstOrDefault()));
        if (targetMethod.Name == nameof(IGroupDriver.KeyHashOf)) return args![0];
        return targetMethod.ReturnType == typeof(long) ? 0L : null;
    }
}
