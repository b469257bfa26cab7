using System.Collections.Concurrent;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Decides whether a reader gets a message, passes over it, or cannot decode it. The decision depends only on the
/// message and on the family of the reader's type. docs/reference/serialization.md has the table.
/// </summary>
internal sealed class TypeRouter(TypeFamily reader)
{
    /// <summary>Peers choose the member names, so only this many decisions are cached, each for a short list.</summary>
    private const int MaxCachedDecisions = 64, MaxCachedNamesLength = 4096;

    private readonly ConcurrentDictionary<Type, JsonShape?> _shapes = [];
    private readonly ConcurrentDictionary<string, TypeDecision> _decisionsByNames = [];
    private int _cachedCount;

    public TypeFamily Family => reader;

    /// <summary>Returns the router of a codec's type, or null if the type has no family.</summary>
    public static TypeRouter? Of<T>(IFloodCodec<T> codec) =>
        codec is JsonCodec<T> json ? json.Router : OfOtherCodecs<T>.Router;

    /// <summary>Decides for a reader, which gets every message if its type has no family.</summary>
    /// <param name="router">The reader's router, or null.</param>
    /// <param name="recorded">The type in the message's header, or null.</param>
    /// <param name="json">The message's body if it is JSON; otherwise empty.</param>
    public static TypeDecision Decide(TypeRouter? router, MessageTypeName? recorded, ReadOnlySpan<byte> json)
    {
        var decision = router is null ? default
            : (recorded ?? router.TypeOf(router.Family.FindDiscriminator(json), json)) is { } type
                ? router.DecideByName(type, recorded is not null, json) : router.DecideByMembers(json);
        return decision with { Recorded = recorded };
    }

    /// <summary>
    /// Revises a decision for a map or an answer. Those have one type, so they read a value without a type, and one
    /// whose writer does not list its type. A listed type that is unknown here must have the reader's members.
    /// </summary>
    public TypeDecision WithoutGuess(in TypeDecision decision) => decision switch
    {
        { IsGuess: false } => decision,
        { Warning: TypeWarning.UntypedPassedOver or TypeWarning.AmbiguousMembers } => default,
        { PassesOver: true, Recorded.IsListed: false } or { Outcome: not TypeOutcome.Deliver, Fit: JsonFit.Exact }
            when !reader.Type.IsAbstract => Deliver(decision.TypeName!) with { Recorded = decision.Recorded },
        _ => decision,
    };

    /// <summary>Explains a decision other than <see cref="TypeOutcome.Deliver"/>.</summary>
    public string Explain(in TypeDecision decision)
    {
        var name = UntrustedTextSanitizer.Sanitize(decision.TypeName!, maxLength: 128);
        if (decision.Outcome == TypeOutcome.PassOver)
            return $"The value {(decision.IsGuess ? "seems to have" : "has")} the type "
                + $"{reader.FindListed(name)?.Type.Name ?? name}, not {reader.Type.Name}.";
        return $"The type '{name}' is unknown. List it on {reader.BaseName} with [JsonDerivedType]. To pass over "
            + "unknown types, add [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)] to "
            + $"{reader.BaseName}.";
    }

    private static TypeDecision Deliver(string name, Type? valueType = null) =>
        new(TypeOutcome.Deliver, name) { ValueType = valueType };

    /// <summary>Reads the discriminator of a message from an earlier release, or from outside a typed topic.</summary>
    private MessageTypeName? TypeOf(JsonDiscriminator? discriminator, ReadOnlySpan<byte> json)
    {
        if (discriminator is not { } found) return null;
        var name = ListedType.TextOf(found.Value);
        var member = reader.Contract is { } contract ? found.MemberIn(contract, json) : null;
        // The value may be the data of a member with the same name, or mean something to the application's codec.
        var isData = member?.Name == found.Property
            || ((member is not null || reader.Contract is null) && reader.FindListed(name) is null);
        return isData ? null : new(ClassName: "", [name], IsListed: true);
    }

    private TypeDecision DecideByName(MessageTypeName type, bool isRecorded, ReadOnlySpan<byte> json)
    {
        // Two base types can give one discriminator to different classes, so a class name that agrees with it wins.
        var namesake = reader.FindClass(type.ClassName);
        if (namesake is not null && (!type.IsListed || reader.IsListedAs(namesake, type.Discriminators)))
            return DecideByType(namesake);
        if (reader.FindListed(type.Name) is { } listed) return DecideByType(listed.Type, listed.Discriminator);

        // The JSON can name the type by another of its discriminators.
        var inJson = reader.FindDiscriminator(json);
        if (TypeOf(inJson, json)?.Name is { } written && type.Discriminators.Contains(written)
            && reader.FindListed(written) is { } writtenAs)
            return DecideByType(writtenAs.Type, written);

        // A discriminator in the JSON is part of the contract, so the reader must know it. If only the header has one,
        // two services may use different discriminators, so the class name counts too.
        var isInContract = inJson is not null && reader.Contract is not null;
        if (namesake is not null && (!isInContract || reader.ListingOf(namesake) is null))
            return DecideByType(namesake);

        var decision = DecideForUnknownType(type, isRecorded, isInContract);
        if (decision is not { IsGuess: true, Outcome: not TypeOutcome.Deliver } || !FitsReader(type, inJson, json))
            return decision;
        var warning = decision.PassesOver ? TypeWarning.UnknownTypePassedOver : TypeWarning.None;
        return decision with { Fit = JsonFit.Exact, Warning = warning };
    }

    private TypeDecision DecideByType(Type type, string? name = null)
    {
        name ??= reader.NameOf(type);
        if (reader.Accepts(type)) return Deliver(name, type.IsAssignableTo(reader.Type) ? type : null);
        var warning = type.IsAssignableFrom(reader.Type) ? TypeWarning.BaseTypePassedOver : TypeWarning.None;
        return new(TypeOutcome.PassOver, name) { Warning = warning };
    }

    /// <summary>Decides the rows <c>Refunded</c> and <c>Shipped</c> of the reference's table.</summary>
    private TypeDecision DecideForUnknownType(MessageTypeName type, bool isRecorded, bool isInContract)
    {
        var name = type.Discriminators.FirstOrDefault() ?? type.ClassName;
        var deliver = Deliver(name) with { IsGuess = true };
        var passOver = deliver with { Outcome = TypeOutcome.PassOver };
        var undecodable = reader.IgnoresUnknownTypes ? passOver : deliver with { Outcome = TypeOutcome.Undecodable };
        var mustKnowType = isInContract && !reader.IgnoresUnknownTypes;

        // A type that derives from a known type follows the row of that type. That is certain, unless the reader's type
        // derives from the same type.
        var parent = type.Discriminators.Select(reader.FindListed).FirstOrDefault(one => one is not null)?.Type;
        if (parent is not null && !reader.Accepts(parent))
            return passOver with { IsGuess = reader.Type.IsAssignableTo(parent) };
        if (parent is not null && parent.IsAssignableTo(reader.Type) && !mustKnowType) return Deliver(name, parent);

        // The application's own codec for a base type decides for itself.
        if (reader.Contract is null && (reader.IsRoot || reader.Type.IsAbstract)) return deliver;

        // The columns of Paid, PaidByCard and Refunded: only a listed reader passes over a type that is not listed.
        if (!reader.IsRoot) return !type.IsListed && reader.Own is not null ? passOver : undecodable;

        // The column of OrderEvent. A concrete base type reads the value as itself, unless System.Text.Json wrote a
        // discriminator that it would refuse.
        var isRefused = mustKnowType && isRecorded && !type.HasAddedDiscriminator;
        return reader.Type.IsAbstract || isRefused ? undecodable : deliver;
    }

    /// <summary>True if a message has exactly the members of the reader's type, apart from its discriminator.</summary>
    private bool FitsReader(MessageTypeName type, JsonDiscriminator? inJson, ReadOnlySpan<byte> json)
    {
        if (ShapeOf(reader.Type) is not { } shape || JsonShape.NamesIn(json, reader.Options) is not { } names)
            return false;
        if (shape.FitOf(JsonShape.Normalize(names)) == JsonFit.Exact) return true;
        // The writer's family may give the discriminator another name. It is then the first member.
        if (inJson is null && JsonDiscriminator.Find(json, properties: null, reader.Options) is { } first
            && (type.HasAddedDiscriminator || type.Discriminators.Contains(ListedType.TextOf(first.Value))))
            inJson = first;
        return inJson is { Property: not ['$', ..] and var property } && names.Remove(property)
            && shape.FitOf(JsonShape.Normalize(names)) == JsonFit.Exact;
    }

    private TypeDecision DecideByMembers(ReadOnlySpan<byte> json)
    {
        if (JsonShape.NamesIn(json, reader.Options) is not { } names)
            return new() { Fit = JsonFit.None, IsGuess = true };
        var key = string.Join('\0', names);
        if (_decisionsByNames.TryGetValue(key, out var decision)) return decision;
        decision = DecideByMembers(JsonShape.Normalize(names));
        if (_cachedCount < MaxCachedDecisions && key.Length <= MaxCachedNamesLength
            && _decisionsByNames.TryAdd(key, decision))
            Interlocked.Increment(ref _cachedCount);
        return decision;
    }

    /// <summary>Passes over a message without a type if it fits another type exactly, and not the reader's.</summary>
    private TypeDecision DecideByMembers(HashSet<string> names)
    {
        var delivered = new TypeDecision { Fit = FitOf(reader.Type), IsGuess = true };
        var others = reader.Listed.Where(one => !reader.Accepts(one.Type) && FitOf(one.Type) == JsonFit.Exact).ToList();
        if (others.Count == 0) return delivered;
        if (delivered.Fit == JsonFit.None
            && !reader.Listed.Any(one => reader.Accepts(one.Type) && FitOf(one.Type) != JsonFit.None))
            return DecideByType(others[0].Type) with { IsGuess = true, Warning = TypeWarning.UntypedPassedOver };
        // A derived type that only adds optional members is expected to fit the messages of its base type.
        return others.TrueForAll(one => one.Type.IsAssignableFrom(reader.Type))
            ? delivered : delivered with { Warning = TypeWarning.AmbiguousMembers };

        JsonFit FitOf(Type type) => ShapeOf(type)?.FitOf(names) ?? JsonFit.None;
    }

    private JsonShape? ShapeOf(Type type) =>
        _shapes.GetOrAdd(type, static (type, router) => router.CreateShape(type), this);

    private JsonShape? CreateShape(Type type) => !type.IsAbstract
        && (type == reader.Contract?.Type ? reader.Contract : TypeFamilyResolver.ContractOf(type, reader.Options))
            is { Kind: JsonTypeInfoKind.Object } contract
        ? new JsonShape(contract) : null;

    private static class OfOtherCodecs<T>
    {
        public static readonly TypeRouter? Router = TypeFamily.Of(typeof(T), null) is { } family ? new(family) : null;
    }
}
