using System.Reflection;
using System.Reflection.Emit;

namespace FloodActors.Tests;

/// <summary>The types that a type uses: in its signatures, and in its code.</summary>
internal static class TypeDependencyScanner
{
    private const BindingFlags All =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
            | BindingFlags.DeclaredOnly;

    public static IEnumerable<Type> Of(Type type) =>
        type.GetInterfaces().Append(type.BaseType)
            .Concat(type.GetFields(All).Select(field => field.FieldType))
            .Concat(type.GetMethods(All).SelectMany(method => OfCode(method).Append(method.ReturnType)))
            .Concat(type.GetConstructors(All).SelectMany(OfCode))
            .SelectMany(Parts).Distinct();

    private static IEnumerable<Type?> OfCode(MethodBase method)
    {
        foreach (var parameter in method.GetParameters()) yield return parameter.ParameterType;
        if (method.GetMethodBody() is not { } body) yield break;
        foreach (var local in body.LocalVariables) yield return local.LocalType;
        var members = MethodBodyReader.OperandsOf(
            method, OperandType.InlineMethod, OperandType.InlineField, OperandType.InlineType, OperandType.InlineTok);
        foreach (var member in members) yield return member as Type ?? member.DeclaringType;
    }

    /// <summary>Returns a type's element type, or the type itself with its generic arguments.</summary>
    private static IEnumerable<Type> Parts(Type? type)
    {
        if (type is null) return [];
        if (type.HasElementType) return Parts(type.GetElementType());
        return type.IsGenericType ? type.GetGenericArguments().SelectMany(Parts).Append(type) : [type];
    }
}
