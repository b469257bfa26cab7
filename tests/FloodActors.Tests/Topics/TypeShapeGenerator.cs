using System.Text;

namespace FloodActors.Tests.Topics;

/// <summary>A generated type, and a C# expression for one of its values.</summary>
/// <param name="Type">The declared type.</param>
/// <param name="Value">The expression.</param>
/// <param name="WithReflection">True if the value must round-trip with reflection; otherwise it may be refused.</param>
/// <param name="WithGenerator">The same for source generation.</param>
internal sealed record TypeShape(string Type, string Value, bool WithReflection = true, bool WithGenerator = true);

/// <summary>Generates random C# types that combine member styles, collections and inheritance.</summary>
internal sealed class TypeShapeGenerator(int seed)
{
    /// <summary>
    /// Member declarations for the type TYPE and the name NAME, with the field or property that holds the value.
    /// </summary>
    private static readonly (string Code, string Target, bool WithGenerator)[] MemberStyles =
    [
        ("public TYPE NAME { get; set; }", "NAME", true),
        ("public TYPE NAME { get; init; }", "NAME", true),
        ("public TYPE NAME { get; }", "NAME", true),
        ("private TYPE _NAME; public TYPE NAME => _NAME;", "_NAME", true),
        ("[JsonInclude] public TYPE NAME { get; private set; }", "NAME", true),
        ("[JsonPropertyName(\"json-NAME\")] public TYPE NAME { get; set; }", "NAME", true),
        ("public TYPE NAME { get; private set; }", "NAME", false),
        ("public TYPE NAME;", "NAME", false),
    ];

    /// <summary>Ways to expose a private collection: the field's type, the property's type and the getter.</summary>
    private static readonly (string Field, string Property, string Getter, bool IsSupported)[] CollectionViews =
    [
        ("List<TYPE>", "IReadOnlyList<TYPE>", "_NAME", true),
        ("List<TYPE>", "IReadOnlyList<TYPE>", "_NAME.AsReadOnly()", true),
        ("List<TYPE>", "TYPE[]", "_NAME.ToArray()", true),
        ("Queue<TYPE>", "IReadOnlyCollection<TYPE>", "_NAME", true),
        ("List<TYPE>", "ReadOnlyCollection<TYPE>", "_NAME.AsReadOnly()", false),
        ("Stack<TYPE>", "IEnumerable<TYPE>", "_NAME", false),
    ];

    private readonly Random _random = new(seed);
    private int _names;

    /// <summary>The declarations of all types that were generated so far.</summary>
    public StringBuilder Declarations { get; } = new();

    /// <summary>The types that were declared so far, and the collections that they use.</summary>
    public HashSet<string> Types { get; } = [];

    /// <summary>Declares a type whose members nest up to the given depth.</summary>
    public TypeShape NextObject(int depth) => _random.Next(6) switch
    {
        0 => Declare("struct", depth),
        1 => Declare("sealed class", depth),
        2 => Declare("record", depth),
        3 => PositionalRecord(depth),
        _ => Hierarchy(depth),
    };

    private TypeShape Next(int depth)
    {
        var number = _random.Next(1, 1000);
        var choice = _random.Next(depth == 0 ? 3 : 9);
        if (choice < 3)
            return choice switch
            {
                0 => new("int", $"{number}"),
                1 => new("decimal?", $"{number}.10m"),
                _ => new("string", $"\"<{number}>\\\"\\u00e4\\ud83d\\ude00\\ufffd\""),
            };
        var inner = choice < 6 ? Next(depth - 1) : NextObject(depth - 1);
        var (type, value) = choice switch
        {
            3 => ($"List<{inner.Type}>", $"new List<{inner.Type}> {{ {inner.Value} }}"),
            4 => ($"{inner.Type}[]", $"new {inner.Type}[] {{ {inner.Value} }}"),
            5 => ($"Dictionary<string, {inner.Type}>",
                $"new Dictionary<string, {inner.Type}> {{ [\"k\"] = {inner.Value}, [\"K\"] = {inner.Value} }}"),
            _ => (inner.Type, inner.Value),
        };
        Types.Add(type);
        return inner with { Type = type, Value = value };
    }

    private TypeShape PositionalRecord(int depth)
    {
        var (name, first, second) = (NewType(), Next(depth), Next(depth));
        Declarations.AppendLine($"public record {name}({first.Type} First, {second.Type} Second);");
        return Combine(name, $"new {name}({first.Value}, {second.Value})", [first, second]);
    }

    /// <summary>A derived value in a position of its base type, which declares it properly, halfway or not.</summary>
    private TypeShape Hierarchy(int depth)
    {
        var (name, modifier, attribute) = (NewType(), _random.Next(2) == 0 ? "abstract" : "", _random.Next(6));
        var derived = Declare("class", depth, name);
        var sibling = Declare("class", 0, name);
        var declared = attribute switch
        {
            0 => "",
            1 => $"[JsonDerivedType(typeof({derived.Type}))]",
            2 => $"[JsonDerivedType(typeof({derived.Type})), JsonDerivedType(typeof({sibling.Type}), 1)]",
            _ => $"[JsonDerivedType(typeof({derived.Type}), \"d\")]",
        };
        Declarations.AppendLine($"{declared} public {modifier} class {name} {{ public int Id {{ get; set; }} = 7; }}");
        return attribute < 3 ? new TypeShape(name, derived.Value, false, false) : derived with { Type = name };
    }

    /// <summary>Declares a type whose values are set by a constructor that the serializer does not call.</summary>
    private TypeShape Declare(string kind, int depth, string? baseType = null)
    {
        var (name, body, assignments, members) = (NewType(), "", "", new List<TypeShape>());
        for (var count = _random.Next(1, 4); count > 0; count--)
        {
            var member = Next(depth);
            var (code, target, withGenerator) = MemberStyles[_random.Next(MemberStyles.Length)];
            var value = member.Value;
            if (kind != "struct" && _random.Next(4) == 0)
            {
                var view = CollectionViews[_random.Next(CollectionViews.Length)];
                code = $"private readonly {view.Field} _NAME = new(); public {view.Property} NAME => {view.Getter};";
                (target, value) = ("_NAME", $"new(new TYPE[] {{ {value}, default }})");
                Types.Add(view.Property.Replace("TYPE", member.Type));
                withGenerator = view.IsSupported;
                member = member with { WithReflection = member.WithReflection && view.IsSupported };
            }
            var memberName = $"Member{_names++}";
            body += Fill(code);
            assignments += Fill($"{target} = {value};");
            members.Add(member with { WithGenerator = member.WithGenerator && withGenerator });

            string Fill(string template) => $"\n  {template.Replace("TYPE", member.Type).Replace("NAME", memberName)}";
        }
        Declarations.AppendLine(
            $"public {kind} {name}{(baseType is null ? "" : $" : {baseType}")} {{{body}\n"
            + $"  public {name}() {{ }} internal {name}(bool filled) {{{assignments} }} }}");
        return Combine(name, $"new {name}(true)", members);
    }

    private static TypeShape Combine(string type, string value, List<TypeShape> members) => new(
        type, value, members.All(member => member.WithReflection), members.All(member => member.WithGenerator));

    private string NewType()
    {
        var name = $"Type{_names++}";
        Types.Add(name);
        return name;
    }
}
