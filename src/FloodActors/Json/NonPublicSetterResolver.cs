using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace FloodActors.Topics;

/// <summary>
/// Finds a way to set a member that has no public setter: its private setter or its backing field. A computed member
/// has neither.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Kept)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Kept)]
internal static class NonPublicSetterResolver
{
    private const string Kept = "The trimmer keeps the getter of a serialized property, and the field that it returns.";

    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Returns a delegate that sets the member, or null if the member is computed.</summary>
    /// <param name="member">A property or a field.</param>
    /// <param name="read">
    /// Deserializes an empty collection of the property's type, to test whether the field can hold it.
    /// </param>
    public static Action<object, object?>? Of(MemberInfo member, Func<object?> read)
    {
        if (member is FieldInfo readOnly) return readOnly.SetValue;
        if (member is not PropertyInfo property || property.GetIndexParameters().Length > 0) return null;
        if (Declared(property).SetMethod is { } setter) return (owner, value) => setter.Invoke(owner, [value]);
        if (FieldOf(property) is not { } field) return null;
        if (field.FieldType.IsAssignableFrom(property.PropertyType)) return field.SetValue;
        if (read() is not { } empty) return null;
        if (field.FieldType.IsInstanceOfType(empty)) return field.SetValue;
        // Copy the elements if the field is another collection, such as a HashSet behind an IReadOnlyCollection.
        var copy = field.FieldType.GetConstructors().FirstOrDefault(constructor =>
            constructor.GetParameters() is [{ ParameterType: { Name: "IEnumerable`1" } elements }]
            && elements.IsInstanceOfType(empty) && !JsonRoundTripValidator.IsStack(field.FieldType));
        return copy is null ? null
            : (owner, value) => field.SetValue(owner, value is null ? null : copy.Invoke([value]));
    }

    /// <summary>
    /// Returns the field that backs a property written as <c>{ get; }</c>, <c>=&gt; _field</c> or <c>=&gt;
    /// _field.AsReadOnly()</c>, also with <c>ToList</c> or <c>ToArray</c>; null for any other property.
    /// </summary>
    public static FieldInfo? FieldOf(PropertyInfo property)
    {
        var type = property.DeclaringType!;
        if (type.GetField($"<{property.Name}>k__BackingField", Own) is { } own) return own;
        return property.GetMethod is { IsAbstract: false } getter && RuntimeFeature.IsDynamicCodeSupported
            ? FieldOf(getter) : null;
    }

    /// <summary>
    /// Finds the field that a getter returns by matching the IL pattern <c>ldarg.0, ldfld, ret</c>. A call before
    /// <c>ret</c> may only wrap or copy the field. Unoptimized builds also pass the value through a local variable.
    /// </summary>
    private static FieldInfo? FieldOf(MethodInfo getter)
    {
        const byte loadField = 0x7B;
        const byte call = 0x28;
        const byte callVirtual = 0x6F;
        const byte branch = 0x2B;
        byte[] idle = [0x00, 0x02, 0x06, 0x0A, 0x2A];
        var code = getter.GetMethodBody()?.GetILAsByteArray() ?? [];
        FieldInfo? field = null;
        for (var i = 0; i < code.Length; i++)
        {
            if (idle.Contains(code[i])) continue;
            if (code[i] == branch)
            {
                i++;
                continue;
            }
            if (code[i] is not (loadField or call or callVirtual) || i + sizeof(int) >= code.Length) return null;
            var member = Resolve(getter, BitConverter.ToInt32(code, i + 1));
            if (code[i] == loadField && field is null) field = member as FieldInfo;
            else if (code[i] == loadField || member?.Name is not ("AsReadOnly" or "ToList" or "ToArray")) return null;
            i += sizeof(int);
        }
        return field;
    }

    private static MemberInfo? Resolve(MethodInfo getter, int token) => getter.Module.ResolveMember(
        token, getter.DeclaringType!.IsGenericType ? getter.DeclaringType.GetGenericArguments() : null, null);

    /// <summary>
    /// Looks the property up on its declaring class, because reflection does not return a private setter through a
    /// derived class.
    /// </summary>
    private static PropertyInfo Declared(PropertyInfo property) =>
        property.DeclaringType!.GetProperty(property.Name, Own) ?? property;
}
