using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

/// <summary>Lets ASP.NET Core endpoints return the dictionaries of <see cref="FloodAnswers{T}"/>.</summary>
/// <remarks>
/// A converter on <see cref="FloodNode"/> would hide its properties from OpenAPI and from contract modifiers. The
/// public options are found by reflection, because this package does not depend on ASP.NET Core.
/// </remarks>
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Native AOT is not supported.")]
internal sealed class AnswersJsonSetup : JsonConverterFactory, IPostConfigureOptions<object>
{
    private static readonly PropertyInfo?[] SerializerOptions =
    [
        Type.GetType("Microsoft.AspNetCore.Http.Json.JsonOptions, Microsoft.AspNetCore.Http.Extensions")
            ?.GetProperty("SerializerOptions"),
        Type.GetType("Microsoft.AspNetCore.Mvc.JsonOptions, Microsoft.AspNetCore.Mvc.Core")
            ?.GetProperty("JsonSerializerOptions"),
    ];

    public static void AddTo(IServiceCollection services)
    {
        foreach (var options in SerializerOptions.Select(property => property?.DeclaringType).OfType<Type>())
            services.TryAddEnumerable(ServiceDescriptor.Singleton(
                typeof(IPostConfigureOptions<>).MakeGenericType(options), new AnswersJsonSetup()));
    }

    public void PostConfigure(string? name, object options)
    {
        var property = SerializerOptions.First(one => one?.DeclaringType?.IsInstanceOfType(options) == true)!;
        // An application that has its own converter for nodes keeps its own keys.
        if (property.GetValue(options) is JsonSerializerOptions { IsReadOnly: false, Converters: var converters }
            && !converters.Any(converter => converter.CanConvert(typeof(FloodNode))))
            converters.Add(this);
    }

    public override bool CanConvert(Type typeToConvert) =>
        typeToConvert.GenericTypeArguments is [var key, _] && key == typeof(FloodNode)
        && typeToConvert.GetGenericTypeDefinition() is var kind
        && (kind == typeof(IReadOnlyDictionary<,>) || kind == typeof(Dictionary<,>));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(
            typeof(AnswersWriter<>).MakeGenericType(typeToConvert.GenericTypeArguments[1]))!;

    /// <summary>Writes each key as <c>NAME (ADDRESS)</c>, because names need not be unique.</summary>
    private sealed class AnswersWriter<T> : JsonConverter<IReadOnlyDictionary<FloodNode, T>>
    {
        public override IReadOnlyDictionary<FloodNode, T> Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("Read the answers into a dictionary with string keys.");

        public override void Write(
            Utf8JsonWriter writer, IReadOnlyDictionary<FloodNode, T> value, JsonSerializerOptions options)
        {
            writer.WriteStartObject();
            foreach (var (node, answer) in value)
            {
                writer.WritePropertyName($"{node.Name} ({node.Address})");
                JsonSerializer.Serialize(writer, answer, options.GetTypeInfo(typeof(T)));
            }
            writer.WriteEndObject();
        }
    }
}
