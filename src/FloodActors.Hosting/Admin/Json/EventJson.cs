using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

internal sealed record EventJson(
    string Event, string? Name = null, string? Peer = null, string? Address = null, string? Url = null,
    string? Reason = null, bool? Left = null, long? Count = null, long? Missed = null, string? Message = null);

internal sealed record LaggedJson(
    string Event, [property: JsonIgnore(Condition = Never)] string? Peer, long Skipped);

internal sealed record UnreachableJson(
    string Event, string Address, [property: JsonIgnore(Condition = Never)] string? Hint);

internal sealed record DroppedJson(string Event, PayloadJson Payload, int? Size);
