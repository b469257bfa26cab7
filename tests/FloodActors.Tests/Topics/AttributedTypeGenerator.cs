namespace FloodActors.Tests.Topics;

/// <summary>
/// Generates random C# types with the attributes of System.Text.Json. The serializer can set every member that holds
/// state and is not ignored, so a codec has nothing to add.
/// </summary>
internal sealed class AttributedTypeGenerator(Random random)
{
    private const string Strict = "JsonNumberHandling(JsonNumberHandling.Strict)";
    private const string Quoted =
        "JsonNumberHandling(JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString)";
    private const string Populate = "JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)";

    private static readonly string[] TypeAttributes =
    [
        Strict, Quoted, Populate, "JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)",
        "JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)",
    ];

    private static readonly string[] MemberAttributes =
    [
        "JsonRequired", "JsonPropertyOrder(-1)", "JsonPropertyName(\"Json-NAME\")", "JsonIgnore",
        .. "Never WhenReading WhenWriting WhenWritingDefault".Split(' ')
            .Select(condition => $"JsonIgnore(Condition = JsonIgnoreCondition.{condition})"),
    ];

    private static readonly string[] MemberStyles =
    [
        "public TYPE NAME { get; set; }", "public TYPE NAME { get; init; }", "public required TYPE NAME { get; set; }",
        "[JsonInclude] public TYPE NAME { get; internal set; }", "[JsonInclude] public TYPE NAME;",
    ];

    private static readonly (string Type, string Value, string[] Attributes)[] MemberTypes =
    [
        ("int", "5", [Strict, Quoted]),
        ("double?", "0.5", [Strict, Quoted]),
        ("bool", "true", []),
        ("string", "\"a\"", ["JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)"]),
        ("DayOfWeek", "(DayOfWeek)5", ["JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))"]),
        ("List<int>", "[1, 2]", [Strict, Quoted, Populate]),
        ("Dictionary<string, long>", "new() { [\"k\"] = 3 }", [Strict, Populate]),
    ];

    private readonly List<TypeShape> _types = [];

    /// <summary>Returns the source of a class <c>Context</c>, whose <c>Values</c> have a value of each type.</summary>
    public string Generate(int count) => $$"""
        #nullable enable
        using System;
        using System.Collections.Generic;
        using System.Text.Json.Serialization;
        {{string.Join('\n', Enumerable.Range(0, count).Select(i => Declare($"Type{i}")))}}
        {{string.Concat(_types.Select(type => $"[JsonSerializable(typeof({type.Type}))]"))}}
        [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
        public partial class Context : JsonSerializerContext
        {
            public static object[] Values => [{{string.Join(", ", _types.Select(type => type.Value))}}];
        }
        """;

    private string Declare(string name)
    {
        List<string> parameters = [], arguments = [], initializers = ["Id = 1"];
        var kind = Pick(["record", "record", "record struct"]);
        var body = "public int Id { get; set; }" + (random.Next(6) == 0 ? " public int Next => Id + 1;" : "");
        for (var i = random.Next(3); i >= 0; i--)
        {
            var (type, value, attributes) = _types.Count > 0 && random.Next(5) == 0 && Pick(_types) is var nested
                ? (nested.Type, nested.Value, []) : Pick(MemberTypes);
            var attribute = random.Next(2) == 0 ? "" : $"[{Pick([.. MemberAttributes, .. attributes, .. attributes])}]";
            var member = $"ItemNo{i}";
            if (random.Next(3) == 0)
            {
                parameters.Add($"{attribute.Replace("[", "[property: ").Replace("NAME", member)} {type} {member}");
                arguments.Add(value);
                continue;
            }
            // The source generator's output does not compile for a required member that is ignored.
            var style = Pick([.. MemberStyles.Where(one => attribute != "[JsonIgnore]" || !one.Contains("required"))]);
            body += $" {attribute} {style}".Replace("TYPE", type).Replace("NAME", member);
            initializers.Add($"{member} = {value}");
        }
        _types.Add(new(name, $"new {name}({string.Join(", ", arguments)}) {{ {string.Join(", ", initializers)} }}"));
        return (random.Next(3) == 0 ? $"[{Pick(TypeAttributes)}] " : "")
            + $"public {kind} {name}{(parameters.Count > 0 ? $"({string.Join(", ", parameters)})" : "")} {{ {body} }}";
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];
}
