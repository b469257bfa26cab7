using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Deserializes values, and detects messages that were written for another type or version. An exact name wins, and
/// otherwise case is ignored: ASP.NET Core and <c>PostAsJsonAsync</c> write camel case, which a case-sensitive contract
/// would read as default values.
/// </summary>
internal sealed class JsonValueReader<T>
{
    /// <summary>The number of reads after which the skipped fast paths are tried again.</summary>
    private const int RetryIntervalReads = 1024;

    private readonly JsonTypeInfo _type; // of T, or of a type that is derived from T
    private readonly bool _keepsCaseRule;
    private readonly bool _keepsDeclaredCase;

    /// <summary>The <see cref="FastPaths"/> for messages of the same version of the type.</summary>
    private readonly JsonBodyReader<T>[] _exactPaths = [];

    // Threads share these without a lock. A lost update changes only which path a read takes, and not its result.
    private int _skippedPaths;
    private int _readsSinceRetry;

    public JsonValueReader(JsonTypeInfo type, bool isCaseSensitive, bool isHandBuilt, bool hasApplicationOptions)
    {
        _type = type;
        _keepsCaseRule = isCaseSensitive || isHandBuilt || type.Options.PropertyNameCaseInsensitive;
        _keepsDeclaredCase = hasApplicationOptions && !_keepsCaseRule;
        if (isHandBuilt
            || JsonReadingContracts.WithoutUnknownMembers(type, ignoreCase: false, _keepsDeclaredCase) is not { } exact)
            return;
        _exactPaths = [ReaderOf(exact)];
        if (RuntimeFeature.IsDynamicCodeCompiled && type is JsonTypeInfo<T> own
            && OrderedJsonReader.TryCreate(own) is { } ordered) _exactPaths = [ordered, .. _exactPaths];
    }

    /// <summary>False if the application has asked for exact names.</summary>
    public bool AllowsRenaming { get; init; }

    /// <inheritdoc cref="JsonCodec{T}.Router"/>
    public TypeRouter? Router { get; init; }

    private ConcurrentDictionary<Type, JsonValueReader<T>> DerivedReaders => field ??= [];

    /// <summary>Created on first use, because a contract is expensive and most messages need no scan.</summary>
    private JsonMemberScanner Scanner => field ??= new JsonMemberScanner(
        _keepsCaseRule ? _type : JsonReadingContracts.IgnoringCase(_type) ?? _type, _keepsDeclaredCase);

    /// <summary>Reads a message that has been scanned.</summary>
    private JsonBodyReader<T> Deserialize => field ??= ReaderOf(Scanner.Contract);

    /// <summary>The contract of <see cref="FindConverterError"/>, or null if it cannot be created.</summary>
    private JsonTypeInfo? ConvertersOnly => field ??= JsonReadingContracts.WithOnlyConverters(Scanner.Contract);

    /// <summary>
    /// The fast paths, cheapest first. A scan matters only if an object has competing names, or both an unknown and a
    /// missing member, and every path throws for such a message. A path that throws is skipped for a while, because
    /// exceptions cost more than scans. Created by the first read that skips a path.
    /// </summary>
    public JsonBodyReader<T>[] FastPaths => field ??= _exactPaths.Length == 0 ? [] : [.. _exactPaths, .. OtherPaths()];

    /// <inheritdoc cref="JsonMemberScanner.Scan"/>
    public JsonMemberScan Scan(ReadOnlySpan<byte> json) => Scanner.Scan(json);

    /// <summary>Deserializes a value.</summary>
    /// <param name="json">The message's body.</param>
    /// <param name="scan">How the message differs from the type; the default if it needed no scan.</param>
    /// <param name="decision">The message's type; by default, inherited discriminators are ignored.</param>
    public T Read(ReadOnlySpan<byte> json, out JsonMemberScan scan, in TypeDecision decision = default) =>
        ReaderFor(ref json, decision).ReadMembers(json, out scan);

    /// <summary>Deserializes a value that has no fallback, and that cannot be passed over.</summary>
    /// <param name="json">The value.</param>
    /// <param name="recorded">The type that the writer has recorded, or null.</param>
    /// <param name="hasOneType">True for an answer. See <see cref="TypeRouter.WithoutGuess"/>.</param>
    /// <exception cref="JsonException">The value is invalid, or has another type.</exception>
    public T Decode(ReadOnlySpan<byte> json, MessageTypeName? recorded = null, bool hasOneType = false)
    {
        var decision = TypeRouter.Decide(Router, recorded, json);
        if (hasOneType && Router is not null) decision = Router.WithoutGuess(decision);
        return decision.Outcome == TypeOutcome.Deliver
            ? Decode(json, decision) : throw new JsonException(Router!.Explain(decision));
    }

    /// <summary>Deserializes a value that has no fallback, also if it uses another naming policy.</summary>
    public T Decode(ReadOnlySpan<byte> json, in TypeDecision decision)
    {
        var value = Read(json, out var scan, decision);
        ReadRenamed(json, ref value, ref scan, decision);
        return value;
    }

    /// <summary>Deserializes text, which counts as a value of the type only if it sets one of its members.</summary>
    /// <inheritdoc cref="Read"/>
    public T ReadText(ReadOnlySpan<byte> json, out JsonMemberScan scan, in TypeDecision decision)
    {
        var reader = ReaderFor(ref json, decision);
        scan = reader.Scan(json);
        var value = reader.Deserialize(scan.Rewritten ?? json);
        reader.ReadRenamed(json, ref value, ref scan, default);
        return scan.BindsNoMember ? throw new JsonException("it has none of the type's members.") : value;
    }

    /// <summary>
    /// Reads a value again without its constructors, setters and callbacks, and returns the exception, or null. A stack
    /// trace cannot show whether a converter has thrown, because the JIT compiler inlines converters.
    /// </summary>
    public Exception? FindConverterError(ReadOnlySpan<byte> json, in TypeDecision decision)
    {
        try
        {
            var reader = ReaderFor(ref json, decision);
            if (reader.ConvertersOnly is { } contract)
                _ = JsonSerializer.Deserialize(reader.Scan(json).Rewritten ?? json, contract);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e;
        }
    }

    /// <summary>
    /// Returns the reader of the message's type, and removes a discriminator that is not data. A type without members
    /// or keys, such as <see cref="JsonElement"/>, gets the JSON as it was sent.
    /// </summary>
    private JsonValueReader<T> ReaderFor(ref ReadOnlySpan<byte> json, in TypeDecision decision)
    {
        var isAdded = decision.Recorded is { HasAddedDiscriminator: true };
        if ((decision.TypeName is null && !isAdded) || _type.Kind == JsonTypeInfoKind.None) return this;
        var found = isAdded
            ? JsonDiscriminator.Find(json, properties: null, _type.Options) : Router!.Family.FindDiscriminator(json);
        if (found is not null && IsReadBySerializer(found.Value)) return this;
        var reader = decision.ValueType is { } type && type != typeof(T)
            ? DerivedReaders.GetOrAdd(type, CreateDerivedReader) : this;
        if (found is not { } discriminator) return reader;
        // An added discriminator sets only a member that has exactly its name, and was thus declared to receive it.
        if (discriminator.MemberIn(reader._type, json) is not { } member
            || (isAdded && member.Name != discriminator.Property))
            json = discriminator.RemoveFrom(json, _type.Options);
        return reader;
    }

    private bool IsReadBySerializer(JsonDiscriminator discriminator)
    {
        if (_type.PolymorphismOptions is not { } own || own.TypeDiscriminatorPropertyName != discriminator.Property)
            return false;
        for (var i = 0; i < own.DerivedTypes.Count; i++)
            if (Equals(own.DerivedTypes[i].TypeDiscriminator, discriminator.Value)) return true;
        return false;
    }

    /// <summary>A derived type that the options' context does not list is read as <typeparamref name="T"/>.</summary>
    private JsonValueReader<T> CreateDerivedReader(Type type) => _type.Options.TryGetTypeInfo(type, out var derived)
        ? new(derived, _keepsCaseRule, isHandBuilt: false, _keepsDeclaredCase) { AllowsRenaming = AllowsRenaming }
        : this;

    private T ReadMembers(ReadOnlySpan<byte> json, out JsonMemberScan scan)
    {
        scan = default;
        if (_skippedPaths > 0 && ++_readsSinceRetry >= RetryIntervalReads) (_skippedPaths, _readsSinceRetry) = (0, 0);
        var path = _skippedPaths;
        var paths = path == 0 ? _exactPaths : FastPaths;
        try
        {
            if (path < paths.Length) return paths[path](json);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Only the code below decides whether a message fails, because a setter may have refused a competing value.
            _skippedPaths = path + 1;
        }
        scan = Scan(json);
        return Deserialize(scan.Rewritten ?? json);
    }

    /// <summary>
    /// Replaces the results of <see cref="Read"/> if the message uses another naming policy. This is a separate step,
    /// because a <see cref="CodecFallback{T}"/>, which knows the writer's converters, takes precedence.
    /// </summary>
    public void ReadRenamed(ReadOnlySpan<byte> json, ref T value, ref JsonMemberScan scan, in TypeDecision decision)
    {
        if (!scan.MayNeedRenaming || !AllowsRenaming) return;
        try
        {
            var reader = ReaderFor(ref json, decision);
            if (reader.Scanner.Rename(json, out var mismatch) is not { } renamed) return;
            value = reader.Deserialize(renamed);
            (scan.Mismatch, scan.BindsNoMember) = (mismatch, false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The first reading and its mismatch stand, because the type or a converter refuses the renamed members.
        }
    }

    /// <summary>Creates the paths for messages with added members, and for names in another case.</summary>
    private IEnumerable<JsonBodyReader<T>> OtherPaths()
    {
        var anyCase = Scanner.Contract.Options.PropertyNameCaseInsensitive
            ? JsonReadingContracts.WithoutUnknownMembers(_type, ignoreCase: true, _keepsDeclaredCase) : null;
        var complete = JsonReadingContracts.WithoutMissingMembers(_type, anyCase is not null, _keepsDeclaredCase);
        return new[] { complete, anyCase }.OfType<JsonTypeInfo>().Select(ReaderOf);
    }

    private static JsonBodyReader<T> ReaderOf(JsonTypeInfo contract) => contract is JsonTypeInfo<T> own
        ? json => JsonSerializer.Deserialize(json, own)! : json => (T)JsonSerializer.Deserialize(json, contract)!;
}
