namespace FloodActors.Topics;

/// <summary>A map that the application has open, as the operator's tools see it. Thread-safe.</summary>
internal interface IOpenMap
{
    string Topic { get; }

    Type ValueType { get; }

    string CodecName { get; }

    /// <summary>The keys whose latest value cannot be decoded, each with the reason.</summary>
    IReadOnlyDictionary<string, string> Undecodable { get; }

    /// <summary>Returns why the map could not decode a value, or null. The map does not change.</summary>
    string? WhyUndecodable(FloodMessage value);
}
