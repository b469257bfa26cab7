using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>Calls .NET 11's public API for unions by name, because this library also targets .NET 10.</summary>
internal static class JsonUnions
{
    /// <summary>The value of <c>JsonTypeInfoKind.Union</c>.</summary>
    public const JsonTypeInfoKind Kind = (JsonTypeInfoKind)4;

    /// <summary>Lists the types of a union's cases.</summary>
    public static IEnumerable<Type> CasesOf(JsonTypeInfo union)
    {
        // The names are constants, so that the trimmer keeps these properties.
        var cases = typeof(JsonTypeInfo).GetProperty("UnionCases")!;
        var caseType = Type.GetType("System.Text.Json.Serialization.Metadata.JsonUnionCaseInfo, System.Text.Json")!
            .GetProperty("CaseType")!;
        return ((IEnumerable<object>)cases.GetValue(union)!).Select(caseType.GetValue).Cast<Type>();
    }
}
