using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json;
using System.Xml;

namespace FloodActors.Topics;

/// <summary>
/// Tells malformed data from a failure of the application's decoding code, which a consumer group counts as an outage.
/// </summary>
internal static class CodecFailures
{
    /// <summary>Returns true if the exception may mean an outage, and false if it means malformed data.</summary>
    public static bool IsFailure<T>(
        IFloodCodec<T> codec, Exception error, ReadOnlySpan<byte> body, in TypeDecision decision)
    {
        if (error is JsonException or FormatException or InvalidDataException) return false;
        if (codec.GetType().Assembly != typeof(FloodCodec).Assembly) return true;
        // A built-in codec, and the constructors and setters that it calls, refuse data with any kind of exception.
        return error is (IOException and not EndOfStreamException) or HttpRequestException or TimeoutException
            || (codec is JsonCodec<T> json && !IsParsingError(error)
                && json.Reader.FindConverterError(body, decision)?.GetType() == error.GetType());
    }

    /// <summary>Returns true for the exceptions that .NET throws when a converter parses an unexpected value.</summary>
    private static bool IsParsingError(Exception error) => error
        is ArgumentException or ArithmeticException or InvalidCastException or NullReferenceException
        or IndexOutOfRangeException or KeyNotFoundException or NotSupportedException or EndOfStreamException
        or AuthenticationTagMismatchException or SwitchExpressionException or XmlException or TimeZoneNotFoundException
        // Examples are a JSON node of another kind, an empty sequence, and a nullable without a value.
        || (error is InvalidOperationException { Source: { } library }
            && library.StartsWith("System.", StringComparison.Ordinal));
}
