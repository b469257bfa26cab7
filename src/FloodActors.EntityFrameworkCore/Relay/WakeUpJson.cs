using System.Text.Json.Serialization;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The values of the relay's queries. A trimmed application cannot serialize them by reflection.</summary>
[JsonSerializable(typeof(bool))]
internal sealed partial class WakeUpJson : JsonSerializerContext;
