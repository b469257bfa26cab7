using System.Text.Json.Nodes;

namespace FloodActors.Topics;

/// <summary>
/// Compares a stored value with its round trip through a codec, both in the default JSON, to tell the members that the
/// codec removes, such as a password, from those that it only changes, such as a rounded price.
/// </summary>
internal static class LossyRoundTrip
{
    /// <summary>
    /// Gives the changed members of <paramref name="passed"/> their stored values. A member for which the codec gives
    /// the same result when it is missing counts as removed, and keeps the codec's value.
    /// </summary>
    /// <param name="stored">The stored value.</param>
    /// <param name="passed">The stored value after its round trip.</param>
    /// <param name="pass">Makes the round trip of another value.</param>
    /// <returns>False if the codec has only cleared members, so that there was nothing to decide.</returns>
    public static bool Restore(JsonNode? stored, JsonNode? passed, Func<JsonNode, JsonNode?> pass)
    {
        var blank = passed?.DeepClone();
        var changes = ChangesOf(stored, blank, probe: null).ToList();
        if (changes.Count == 0) return !IsPartOf(passed, stored);
        foreach (var change in changes) change.Owner.Remove(change.Name);
        foreach (var (owner, name, original, probed) in ChangesOf(stored, passed, pass(blank!)).ToList())
            if (original is null || !JsonNode.DeepEquals(owner[name], probed)) owner[name] = original?.DeepClone();
        return true;
    }

    /// <summary>True if the value has no members at any level, so that restoring it restores no removed one.</summary>
    public static bool IsPlain(JsonNode? value) =>
        value is JsonArray items ? items.All(IsPlain) : value is not JsonObject;

    private static bool IsPartOf(JsonNode? part, JsonNode? whole) => (part, whole) switch
    {
        (JsonObject members, JsonObject) => members.All(member => IsPartOf(member.Value, whole[member.Key])),
        (JsonArray items, JsonArray all) => items.Count == all.Count && items.Zip(all, IsPartOf).All(isPart => isPart),
        _ => part is null || JsonNode.DeepEquals(part, whole),
    };

    /// <summary>Lists the members that the codec has changed to another value than null.</summary>
    private static IEnumerable<Change> ChangesOf(JsonNode? stored, JsonNode? passed, JsonNode? probe)
    {
        if (stored is JsonArray storedItems && passed is JsonArray items && storedItems.Count == items.Count)
        {
            return items.SelectMany(
                (item, i) => ChangesOf(storedItems[i], item, (probe as JsonArray)?.ElementAtOrDefault(i)));
        }
        if (stored is not JsonObject members || passed is not JsonObject owner) return [];
        // A member that was not stored, such as a renamed dictionary key, has no value to restore.
        return owner.Where(member => member.Value is not null && members.ContainsKey(member.Key)
                && !JsonNode.DeepEquals(member.Value, stored[member.Key]))
            .Select(member => new Change(owner, member.Key, stored[member.Key], (probe as JsonObject)?[member.Key]))
            .SelectMany(change => IsPlain(change.Stored)
                ? [change] : ChangesOf(change.Stored, owner[change.Name], change.Probed));
    }

    private sealed record Change(JsonObject Owner, string Name, JsonNode? Stored, JsonNode? Probed);
}
