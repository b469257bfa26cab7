using System.Reflection;
using System.Reflection.Emit;

namespace FloodActors.Tests;

/// <summary>Reads the instructions of a compiled method, for tests of what code uses.</summary>
public static class MethodBodyReader
{
    private static readonly Dictionary<short, OpCode> s_opCodes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>Returns the methods that a method calls or makes delegates of.</summary>
    public static IEnumerable<MethodBase> CalleesOf(MethodBase method) =>
        OperandsOf(method, OperandType.InlineMethod).Cast<MethodBase>();

    /// <summary>Returns the members and types that a method's instructions name in these kinds of operands.</summary>
    public static IEnumerable<MemberInfo> OperandsOf(MethodBase method, params OperandType[] kinds)
    {
        var il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (var at = 0; at < il.Length;)
        {
            var code = s_opCodes[il[at] == OpCodes.Prefix1.Value ? (short)((il[at] << 8) | il[at + 1]) : il[at]];
            at += code.Size;
            if (kinds.Contains(code.OperandType))
                yield return method.Module.ResolveMember(
                    BitConverter.ToInt32(il, at), method.DeclaringType!.GetGenericArguments(),
                    method.IsGenericMethod ? method.GetGenericArguments() : null)!;
            at += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(il, at)),
                _ => 4,
            };
        }
    }
}
