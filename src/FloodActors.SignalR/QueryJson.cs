using System.Text.Json.Serialization;

namespace FloodActors.SignalR;

/// <summary>The values of the backplane's queries. A trimmed application cannot serialize them by reflection.</summary>
[JsonSerializable(typeof(string))]
[JsonSerializable(typeof(bool))]
internal sealed partial class QueryJson : JsonSerializerContext;
