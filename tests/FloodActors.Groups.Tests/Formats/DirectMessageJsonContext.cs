using System.Text.Json.Serialization;
using FloodActors.Queries;

namespace FloodActors.Groups.Tests;

/// <summary>The format's contract, with which tests compare <see cref="DirectMessageCodec"/>.</summary>
[JsonSerializable(typeof(DirectMessage))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class DirectMessageJsonContext : JsonSerializerContext;
