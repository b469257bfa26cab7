using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>Deserializes a whole message body. Throws if the body does not have the expected form.</summary>
internal delegate T JsonBodyReader<out T>(ReadOnlySpan<byte> json);

/// <summary>
/// Reads objects whose members all arrive in their declared order, as a publisher of the same type writes them.
/// System.Text.Json parses and converts each scalar, and this class passes it straight to a constructor or a setter.
/// <see cref="JsonSerializer"/> accepts any order, and spends much of its time on finding and buffering the members.
/// Unknown members, which a newer version of the type may add at any position, are skipped.
/// </summary>
[RequiresDynamicCode("Emits a method for each type.")]
internal sealed class OrderedJsonReader(JsonSerializerOptions options)
{
    // A type's entry is null while its reader is being created, so a recursive type is left to the serializer.
    private readonly Dictionary<Type, ValueReader?> _readers = [];

    private delegate object Constructor(ref Utf8JsonReader reader);

    /// <summary>Returns null unless the contract is an object of scalars, lists and other such objects.</summary>
    /// <param name="type">A contract that its options have cached, and that has only built-in converters.</param>
    public static JsonBodyReader<T>? TryCreate<T>(JsonTypeInfo<T> type)
    {
        if (type.Kind != JsonTypeInfoKind.Object
#pragma warning disable SYSLIB0020 // The option is obsolete, but applications can still set it.
            || type.Options.IgnoreNullValues
#pragma warning restore SYSLIB0020
            || type.Options is not { ReferenceHandler: null, RespectNullableAnnotations: false }
            || new OrderedJsonReader(type.Options).ReaderOf(typeof(T)) is not ValueReader<T> root) return null;
        var limits = new JsonReaderOptions { MaxDepth = type.Options.MaxDepth };
        return json =>
        {
            var reader = new Utf8JsonReader(json, limits);
            reader.Read();
            var value = root.Read(ref reader)!;
            return reader.Read() ? throw new JsonException() : value;
        };
    }

    private static void Expect(bool condition)
    {
        if (!condition) throw new JsonException();
    }

    /// <summary>Returns false at the end of the object.</summary>
    private static bool MoveToName(ref Utf8JsonReader reader) =>
        reader.Read() && reader.TokenType == JsonTokenType.PropertyName;

    private ValueReader? ReaderOf(Type type)
    {
        if (!_readers.TryAdd(type, null)) return _readers[type];
        var contract = options.GetTypeInfo(type);
        return _readers[type] = contract switch
        {
            not { PolymorphismOptions: null, OnDeserializing: null, OnDeserialized: null } => null,
            _ when IsStricterThanOptions(contract.NumberHandling) => null,
            { Kind: JsonTypeInfoKind.None } when type.IsValueType || type == typeof(string) =>
                Create(typeof(ScalarReader<>).MakeGenericType(type), contract),
            { Kind: JsonTypeInfoKind.Enumerable, ElementType: { } element }
                when (type.IsSZArray || type.IsAssignableFrom(typeof(List<>).MakeGenericType(element)))
                    && ReaderOf(element) is { } elements =>
                Create(typeof(ListReader<,>).MakeGenericType(type, element), contract, elements),
            { Kind: JsonTypeInfoKind.Object, ElementType: null } when !type.IsAbstract => ObjectReaderOf(contract),
            _ => null,
        };
    }

    /// <summary>Returns null unless the constructor takes the first members, and the rest have setters.</summary>
    private ValueReader? ObjectReaderOf(JsonTypeInfo type)
    {
        var constructor = type.CreateObject is null ? type.ConstructorAttributeProvider as ConstructorInfo : null;
        var parameters = constructor?.GetParameters() ?? [];
        if (constructor is null ? type.CreateObject is null : parameters.Length == 0) return null;
        List<Member> members = [];
        var unknown = new UnknownMemberSkipper(type);
        foreach (var (index, property) in type.Properties.Index())
        {
            var isBound = index < parameters.Length
                ? property.AssociatedParameter is { IsMemberInitializer: false } parameter
                    && parameter.Position == index && parameters[index].ParameterType == property.PropertyType
                : property is { AssociatedParameter: null, Set: not null };
            if (!isBound || !IsPlain(type, property) || ReaderOf(property.PropertyType) is not { } value) return null;
            members.Add(value.CreateMember(property, unknown));
        }
        if (members.Count < parameters.Length) return null;
        var construct = constructor is null
            ? (ref _) => type.CreateObject!() : Compile(constructor, [.. members[..parameters.Length]]);
        return Create(
            typeof(ObjectReader<>).MakeGenericType(type.Type), construct, members[parameters.Length..], unknown);
    }

    /// <summary>A converter sees only the options, so it may accept a number that such a handling forbids.</summary>
    private bool IsStricterThanOptions(JsonNumberHandling? handling) =>
        handling?.HasFlag(options.NumberHandling) == false;

    /// <summary>True if reading the member only replaces its value, and writers normally include it.</summary>
    private bool IsPlain(JsonTypeInfo type, JsonPropertyInfo property) =>
        property is { Get: not null, CustomConverter: null } && !IsStricterThanOptions(property.NumberHandling)
        && (property.AssociatedParameter is not null || options.DefaultIgnoreCondition == JsonIgnoreCondition.Never)
        && property.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: true) == false
        && (property.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling
            ?? options.PreferredObjectCreationHandling) == JsonObjectCreationHandling.Replace;

    private static ValueReader Create(
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] Type reader,
        params object[] arguments) => (ValueReader)Activator.CreateInstance(reader, arguments)!;

    /// <summary>Emits a method that reads each argument, and then calls the constructor.</summary>
    private static Constructor Compile(ConstructorInfo constructor, Member[] arguments)
    {
        var type = constructor.DeclaringType!;
        var method = new DynamicMethod(
            $"Read{type.Name}", typeof(object), [typeof(Member[]), typeof(Utf8JsonReader).MakeByRefType()],
            typeof(OrderedJsonReader).Module, skipVisibility: true);
        var il = method.GetILGenerator();
        foreach (var parameter in constructor.GetParameters())
        {
            var member = typeof(Member<>).MakeGenericType(parameter.ParameterType);
            il.Emit(OpCodes.Ldarg_0);
            il.Emit(OpCodes.Ldc_I4, parameter.Position);
            il.Emit(OpCodes.Ldelem_Ref);
            il.Emit(OpCodes.Castclass, member);
            il.Emit(OpCodes.Ldarg_1);
            il.Emit(OpCodes.Call, member.GetMethod(nameof(Member<>.Read))!);
        }
        il.Emit(OpCodes.Newobj, constructor);
        if (type.IsValueType) il.Emit(OpCodes.Box, type);
        il.Emit(OpCodes.Ret);
        return method.CreateDelegate<Constructor>(arguments);
    }

    private sealed class UnknownMemberSkipper(JsonTypeInfo type)
    {
        private readonly HashSet<string> _knownNames =
            new(type.Properties.Select(property => property.Name), StringComparer.OrdinalIgnoreCase);

        /// <summary>Throws for a known name, which is then repeated, out of order or in another case.</summary>
        public void Skip(ref Utf8JsonReader reader)
        {
            Expect(JsonMemberScanner.SkipsUnknownNames(type) && !_knownNames.Contains(reader.GetString()!));
            reader.Skip();
        }
    }

    private abstract class Member(JsonPropertyInfo property, UnknownMemberSkipper unknown)
    {
        private readonly byte[] _name = Encoding.UTF8.GetBytes(property.Name);

        public abstract void ReadInto(object owner, ref Utf8JsonReader reader);

        protected void MoveToValue(ref Utf8JsonReader reader)
        {
            while (MoveToName(ref reader) && !reader.ValueTextEquals(_name)) unknown.Skip(ref reader);
            Expect(reader.TokenType == JsonTokenType.PropertyName && reader.Read());
        }
    }

    private sealed class Member<T>(JsonPropertyInfo property, UnknownMemberSkipper unknown, ValueReader<T> value)
        : Member(property, unknown)
    {
        private readonly Action<object, object?>? _set = property.Set;

        public T? Read(ref Utf8JsonReader reader)
        {
            MoveToValue(ref reader);
            return value.Read(ref reader);
        }

        public override void ReadInto(object owner, ref Utf8JsonReader reader) => _set!(owner, Read(ref reader));
    }

    private abstract class ValueReader
    {
        public abstract Member CreateMember(JsonPropertyInfo property, UnknownMemberSkipper unknown);
    }

    private abstract class ValueReader<T> : ValueReader
    {
        /// <summary>Reads the value that begins at the current token.</summary>
        public abstract T? Read(ref Utf8JsonReader reader);

        public sealed override Member CreateMember(JsonPropertyInfo property, UnknownMemberSkipper unknown) =>
            new Member<T>(property, unknown, this);
    }

    private sealed class ScalarReader<T>(JsonTypeInfo type) : ValueReader<T>
    {
        private readonly JsonConverter<T> _converter = (JsonConverter<T>)type.Converter;

        public override T? Read(ref Utf8JsonReader reader) => _converter.Read(ref reader, type.Type, type.Options);
    }

    private sealed class ListReader<T, TElement>(JsonTypeInfo type, ValueReader<TElement> elements) : ValueReader<T>
    {
        private readonly bool _isArray = typeof(T).IsArray;

        public override T? Read(ref Utf8JsonReader reader)
        {
            if (reader.TokenType == JsonTokenType.Null) return default;
            Expect(reader.TokenType == JsonTokenType.StartArray);
            var list = (List<TElement?>?)type.CreateObject?.Invoke() ?? [];
            Expect(list.GetType() == typeof(List<TElement>));
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray) list.Add(elements.Read(ref reader));
            return (T)(_isArray ? list.ToArray() : (object)list);
        }
    }

    private sealed class ObjectReader<T>(Constructor construct, List<Member> settable, UnknownMemberSkipper unknown)
        : ValueReader<T>
    {
        public override T? Read(ref Utf8JsonReader reader)
        {
            if (reader.TokenType == JsonTokenType.Null && !typeof(T).IsValueType) return default;
            Expect(reader.TokenType == JsonTokenType.StartObject);
            var value = construct(ref reader);
            foreach (var member in settable) member.ReadInto(value, ref reader);
            while (MoveToName(ref reader)) unknown.Skip(ref reader);
            return (T)value;
        }
    }
}
