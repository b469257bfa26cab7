extern alias generator;

using System.Collections;
using System.Reflection;
using System.Text.Json;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace FloodActors.Tests.Topics;

/// <summary>Compiles types with the JSON source generator, and inspects their values.</summary>
internal static class GeneratedTypes
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Formats a value's runtime type and all of its fields, without using a serializer.</summary>
    public static string StateOf(object? value) => value switch
    {
        null or string or bool or IFormattable or JsonElement => $"'{value}'",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(StateOf))}]",
        _ => value.GetType().Name + StateOf(FieldsOf(value.GetType()).Select(field => field.GetValue(value))),
    };

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null ? [] : [.. type.GetFields(OwnFields), .. FieldsOf(type.BaseType)];

    public static Assembly Compile(string source)
    {
        var runtime = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetDirectoryName(path) == runtime)
            .Select(path => MetadataReference.CreateFromFile(path));
        var compilation = CSharpCompilation.Create(
            "GeneratedShapes", [CSharpSyntaxTree.ParseText(source)], references,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));
        CSharpGeneratorDriver.Create(new generator::System.Text.Json.SourceGeneration.JsonSourceGenerator())
            .RunGeneratorsAndUpdateCompilation(compilation, out var generated, out _);
        using var image = new MemoryStream();
        var result = generated.Emit(image);
        Assert.True(
            result.Success, string.Join('\n', result.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error)));
        return Assembly.Load(image.ToArray());
    }
}
