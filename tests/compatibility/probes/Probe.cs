using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using FloodActors;

namespace Probes;

/// <summary>Prints the results of probes.</summary>
internal static class Probe
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static void Print(string name, object? result) => Console.WriteLine($"probe\t{name}\t{StateOf(result)}");

    /// <summary>Prints a function's result, or the type of its exception. Exception messages may change.</summary>
    public static void Run(string name, Func<object?> probe)
    {
        try
        {
            Print(name, probe());
        }
        catch (Exception e)
        {
            Print(name, e.GetType().Name);
        }
    }

    public static async Task WaitUntilAsync(Func<bool> condition)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (!condition()) await Task.Delay(10, deadline.Token);
    }

    public static string Write<T>(this IFloodCodec<T> codec, T value)
    {
        var bytes = new ArrayBufferWriter<byte>();
        codec.Encode(value, bytes);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    public static T Read<T>(this IFloodCodec<T> codec, string json) => codec.Decode(Encoding.UTF8.GetBytes(json));

    /// <summary>Formats all fields of a value, without using a serializer.</summary>
    public static string StateOf(object? value) => value switch
    {
        null => "null",
        string or bool or IFormattable => string.Create(CultureInfo.InvariantCulture, $"{value}"),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(StateOf))}]",
        _ => StateOf(FieldsOf(value.GetType()).Select(field => field.GetValue(value))),
    };

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : FieldsOf(type.BaseType).Concat(
        type.GetTypeInfo().DeclaredFields.Where(field => !field.IsStatic).OrderBy(field => field.MetadataToken));
}
