using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>Deserializes a whole message body.</summary>
/// <exception cref="JsonException">The body is invalid, or does not have the form that the reader expects.</exception>
internal delegate T JsonBodyReader<out T>(ReadOnlySpan<byte> json);

/// <summary>
/// Reads a positional record of scalars, the most common message type, whose members arrive in their declared order.
/// System.Text.Json parses and converts each value, and this class passes the values straight to the constructor.
/// <see cref="JsonSerializer"/> accepts any order, and spends much of its time on finding and buffering the arguments.
/// </summary>
internal static class FlatRecordReader
{
    private delegate T Constructor<out T>(ref Utf8JsonReader reader);

    /// <summary>Returns null unless the contract does nothing but pass scalars to a constructor.</summary>
    /// <param name="type">A contract that has only built-in converters.</param>
    public static JsonBodyReader<T>? TryCreate<T>(JsonTypeInfo<T> type)
    {
        if (!RuntimeFeature.IsDynamicCodeCompiled || ConstructorOf(type) is not { } constructor) return null;
        var construct = Compile<T>(constructor, type.Properties);
        var options = new JsonReaderOptions { MaxDepth = type.Options.MaxDepth };
        return json =>
        {
            var reader = new Utf8JsonReader(json, options);
            Expect(ref reader, JsonTokenType.StartObject);
            return construct(ref reader);
        };
    }

    private static ConstructorInfo? ConstructorOf(JsonTypeInfo type) =>
        type is { CreateObject: null, PolymorphismOptions: null, OnDeserializing: null, OnDeserialized: null }
#pragma warning disable SYSLIB0020 // The option is obsolete, but applications can still set it.
        && type.Options is { ReferenceHandler: null, RespectNullableAnnotations: false, IgnoreNullValues: false }
#pragma warning restore SYSLIB0020
        && type is { Properties.Count: > 0, Type.IsAbstract: false }
        && type.ConstructorAttributeProvider is ConstructorInfo constructor
        && constructor.GetParameters().Select(parameter => parameter.ParameterType)
            .SequenceEqual(type.Properties.Select(property => property.PropertyType))
        && type.Properties.Index().All(member => IsScalarArgument(member.Item, member.Index)) ? constructor : null;

    private static bool IsScalarArgument(JsonPropertyInfo property, int position) =>
        property is { Get: not null, CustomConverter: null, AssociatedParameter.IsMemberInitializer: false }
        && property.AssociatedParameter.Position == position
        && property.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: true) == false
        && (property.PropertyType.IsValueType || property.PropertyType == typeof(string))
        && property.Options.GetTypeInfo(property.PropertyType).Kind == JsonTypeInfoKind.None;

    /// <summary>Emits a method that reads each argument, and then calls the constructor.</summary>
    private static Constructor<T> Compile<T>(ConstructorInfo constructor, IList<JsonPropertyInfo> properties)
    {
        var method = new DynamicMethod(
            $"Read{typeof(T).Name}", typeof(T), [typeof(object[]), typeof(Utf8JsonReader).MakeByRefType()],
            typeof(FlatRecordReader).Module, skipVisibility: true);
        var (il, readers) = (method.GetILGenerator(), new object[properties.Count]);
        foreach (var (index, property) in properties.Index())
        {
            var readerType = typeof(ArgumentReader<>).MakeGenericType(property.PropertyType);
            readers[index] = Activator.CreateInstance(readerType, property, index == readers.Length - 1)!;
            il.Emit(OpCodes.Ldarg_0);
            il.Emit(OpCodes.Ldc_I4, index);
            il.Emit(OpCodes.Ldelem_Ref);
            il.Emit(OpCodes.Castclass, readerType);
            il.Emit(OpCodes.Ldarg_1);
            il.Emit(OpCodes.Call, readerType.GetMethod(nameof(ArgumentReader<>.Read))!);
        }
        il.Emit(OpCodes.Newobj, constructor);
        il.Emit(OpCodes.Ret);
        return method.CreateDelegate<Constructor<T>>(readers);
    }

    private static void Expect(ref Utf8JsonReader reader, JsonTokenType token)
    {
        if (!reader.Read() || reader.TokenType != token) throw new JsonException();
    }

    private sealed class ArgumentReader<TValue>(JsonPropertyInfo property, bool isLast)
    {
        private readonly byte[] _name = Encoding.UTF8.GetBytes(property.Name);
        private readonly JsonConverter<TValue> _converter =
            (JsonConverter<TValue>)property.Options.GetTypeInfo(typeof(TValue)).Converter;

        public TValue? Read(ref Utf8JsonReader reader)
        {
            try
            {
                Expect(ref reader, JsonTokenType.PropertyName);
                if (!reader.ValueTextEquals(_name) || !reader.Read()) throw new JsonException();
                var value = _converter.Read(ref reader, property.PropertyType, property.Options);
                if (!isLast) return value;
                Expect(ref reader, JsonTokenType.EndObject);
                return reader.Read() ? throw new JsonException() : value;
            }
            // A converter throws these for a token of the wrong kind or format.
            catch (Exception e) when (e is InvalidOperationException or FormatException or NotSupportedException)
            {
                throw new JsonException(e.Message, e);
            }
        }
    }
}
