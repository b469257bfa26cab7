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
internal sealed class AnswersJsonSetup : JsonConverterFactory
{
    private const string EndpointOptions = "Microsoft.AspNetCore.Http.Json.JsonOptions";
    private const string ControllerOptions = "Microsoft.AspNetCore.Mvc.JsonOptions";

    /// <summary>Registers an open generic service, because naming the options would load their assemblies.</summary>
    public static void AddTo(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Singleton(typeof(IPostConfigureOptions<>), typeof(Installer<>)));

    public override bool CanConvert(Type typeToConvert) =>
        typeToConvert.GenericTypeArguments is [var key, _] && key == typeof(FloodNode)
        && typeToConvert.GetGenericTypeDefinition() is var kind
        && (kind == typeof(IReadOnlyDictionary<,>) || kind == typeof(Dictionary<,>));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(
            typeof(AnswersWriter<>).MakeGenericType(typeToConvert.GenericTypeArguments[1]))!;

    /// <summary>Returns the property with the serializer's options, or null for any other class of options.</summary>
    /// <remarks>The constant type names tell the trimmer which properties to keep.</remarks>
    private static PropertyInfo? SerializerOptionsOf(Type options) => options.FullName switch
    {
        EndpointOptions =>
            Type.GetType($"{EndpointOptions}, Microsoft.AspNetCore.Http.Extensions")?.GetProperty("SerializerOptions"),
        ControllerOptions =>
            Type.GetType($"{ControllerOptions}, Microsoft.AspNetCore.Mvc.Core")?.GetProperty("JsonSerializerOptions"),
        _ => null,
    };

    private sealed class Installer<TOptions> : IPostConfigureOptions<TOptions>
        where TOptions : class
    {
        public void PostConfigure(string? name, TOptions options)
        {
            // If the application has a converter for FloodNode, that converter writes the keys of the dictionaries.
            if (SerializerOptionsOf(typeof(TOptions))?.GetValue(options)
                    is JsonSerializerOptions { IsReadOnly: false, Converters: var converters }
                && !converters.Any(converter => converter.CanConvert(typeof(FloodNode))))
                converters.Add(new AnswersJsonSetup());
        }
    }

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
