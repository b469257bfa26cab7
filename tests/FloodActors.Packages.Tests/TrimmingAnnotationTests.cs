using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace FloodActors.Packages.Tests;

/// <summary>Finds code that would fail in a trimmed application, without publishing one.</summary>
public sealed class TrimmingAnnotationTests
{
    private const BindingFlags Declared = BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic
        | BindingFlags.Static | BindingFlags.Instance;

    private static IEnumerable<MethodBase> Methods => RepositoryLayout.Libraries
        .SelectMany(library => Assembly.Load(library.Name).GetTypes())
        .SelectMany(type => type.GetMembers(Declared).OfType<MethodBase>());

    /// <summary>The trimmer has this rule too (IL2091), but <c>RequiresUnreferencedCode</c> silences it.</summary>
    [Fact]
    public void Type_parameter_keeps_the_members_that_its_callees_need() => Assert.All(
        from caller in Methods
        where caller.ContainsGenericParameters
        from callee in MethodBodyReader.CalleesOf(caller)
        from pair in TypeArgumentsOf(callee)
        where pair.Argument.IsGenericParameter && !KeptBy(pair.Argument).HasFlag(KeptBy(pair.Parameter))
        select $"{caller.DeclaringType}.{caller.Name} must annotate {pair.Argument} for {callee}.",
        Assert.Fail);

    [Fact]
    public void Trimmed_service_calls_every_registration()
    {
        var program = File.ReadAllText(Repository.Beside("Trimmed/Program.cs"))
            + File.ReadAllText(Repository.Beside("Trimmed/Types.cs"));
        var registrations = Methods.Where(method =>
                method is { IsPublic: true, DeclaringType.IsPublic: true }
                && method.IsDefined(typeof(ExtensionAttribute))
                && Regex.IsMatch(method.GetParameters()[0].ParameterType.Name, "(ServiceCollection|Builder)$"))
            .Select(method => method.Name).ToHashSet();

        Assert.Contains("AddFloodSubscriber", registrations);
        Assert.All(registrations, name => Assert.Matches($@"\.{name}[<(]", program));
    }

    private static DynamicallyAccessedMemberTypes KeptBy(Type parameter) =>
        (parameter.GetCustomAttribute<DynamicallyAccessedMembersAttribute>()?.MemberTypes ?? default)
        | (parameter.GenericParameterAttributes.HasFlag(GenericParameterAttributes.DefaultConstructorConstraint)
            ? DynamicallyAccessedMemberTypes.PublicParameterlessConstructor : default);

    private static IEnumerable<(Type Argument, Type Parameter)> TypeArgumentsOf(MethodBase callee) =>
    [
        .. callee is MethodInfo { IsGenericMethod: true } method
            ? method.GetGenericArguments().Zip(method.GetGenericMethodDefinition().GetGenericArguments()) : [],
        .. callee.DeclaringType is { IsGenericType: true } type
            ? type.GetGenericArguments().Zip(type.GetGenericTypeDefinition().GetGenericArguments()) : [],
    ];
}
