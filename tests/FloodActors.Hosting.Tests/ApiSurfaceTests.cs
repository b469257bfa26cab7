using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Limits what IntelliSense offers in an application that references FloodActors.Hosting and its dependencies.
/// </summary>
public sealed class ApiSurfaceTests
{
    private static readonly Assembly[] Assemblies =
    [
        typeof(FloodHostingExtensions).Assembly,
        .. typeof(FloodHostingExtensions).Assembly.GetReferencedAssemblies()
            .Where(name => name.Name!.StartsWith("FloodActors", StringComparison.Ordinal)).Select(Assembly.Load),
    ];

    [Theory]
    [InlineData(typeof(Flood), 34, "NodesAsync"), InlineData(typeof(FloodTopic<>), 13, "SetEphemeralAsync")]
    public void Entry_point_types_stay_within_their_limit_of_members_visible_in_IntelliSense(
        Type type, int limit, string anExtensionMethod)
    {
        // IntelliSense shows the overloads of a method as one entry.
        var names = VisibleMembers(type).Select(member => member.Name).Distinct().Order().ToList();
        Assert.Contains("SubscribeAsync", names);
        Assert.Contains(anExtensionMethod, names);
        Assert.True(names.Count <= limit, $"{type.Name} shows {names.Count} members: {string.Join(", ", names)}");
    }

    [Theory]
    [InlineData(typeof(Flood)), InlineData(typeof(FloodTopic<>)), InlineData(typeof(FloodMap<>))]
    [InlineData(typeof(FloodSubscription)), InlineData(typeof(NodeStore)), InlineData(typeof(FloodLogFile))]
    public void Every_visible_asynchronous_method_has_an_overload_with_a_cancellation_token(Type type)
    {
        var methods = VisibleMembers(type).OfType<MethodInfo>()
            .Where(method => method.Name.EndsWith("Async", StringComparison.Ordinal) && method.Name != "DisposeAsync")
            .ToLookup(method => method.Name);
        Assert.NotEmpty(methods);
        Assert.Empty(methods.Where(overloads => !overloads.Any(TakesToken)).Select(overloads => overloads.Key));

        static bool TakesToken(MethodInfo method) =>
            method.GetParameters().Any(parameter => parameter.ParameterType == typeof(CancellationToken));
    }

    [Fact]
    public void Members_that_Akka_users_need_are_visible_in_IntelliSense()
    {
        MemberInfo?[] members =
        [
            typeof(Flood).GetProperty(nameof(Flood.Actor)), typeof(Flood).GetMethod(nameof(Flood.DataAsync)),
            typeof(Flood).GetMethod(nameof(Flood.OfAsync)),
            typeof(Flood).GetMethod("SubscribeAsync", [typeof(Akka.Actor.IActorRef), typeof(bool), typeof(bool)]),
            typeof(FloodTopic<>).GetMethod(
                "MessagesAsync", [typeof(bool), typeof(Action<FloodEvent>), typeof(CancellationToken)]),
        ];
        Assert.All(members, member => Assert.Null(member!.GetCustomAttribute<EditorBrowsableAttribute>()));
    }

    [Fact]
    public void No_public_type_or_member_is_hidden() => Assert.DoesNotContain(
        Assemblies.SelectMany(assembly => assembly.GetExportedTypes())
            .SelectMany(type => type.GetMembers().Where(member => member.DeclaringType == type).Append(type)),
        member => member.GetCustomAttribute<EditorBrowsableAttribute>()?.State == EditorBrowsableState.Never);

    /// <summary>
    /// Returns the instance members and extension methods that IntelliSense lists for a type, except those of
    /// <see cref="object"/>.
    /// </summary>
    private static IEnumerable<MemberInfo> VisibleMembers(Type type)
    {
        var own = type.GetMembers(BindingFlags.Public | BindingFlags.Instance).Where(member =>
            member is not (ConstructorInfo or MethodInfo { IsSpecialName: true })
            && member.DeclaringType != typeof(object));
        var extensions = Assemblies.SelectMany(assembly => assembly.GetExportedTypes())
            .SelectMany(holder => holder.GetMethods(BindingFlags.Public | BindingFlags.Static))
            .Where(method => method.IsDefined(typeof(ExtensionAttribute))
                && method.GetParameters()[0].ParameterType is var target
                && (target.IsGenericType ? target.GetGenericTypeDefinition() : target) == type);
        return own.Concat(extensions).Where(member =>
            member.GetCustomAttribute<EditorBrowsableAttribute>()?.State != EditorBrowsableState.Never);
    }
}
