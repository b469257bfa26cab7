using System.Text.Json.Serialization;
using FloodActors.Groups.Records;

namespace FloodActors.EntityFrameworkCore;

/// <summary>A consumer group that is listed in the outbox's database.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Topic">The group's topic.</param>
/// <param name="SinceUnixMs">
/// When the group was added to the list. From then on, an outbox row of the topic is deleted only after this group has
/// finished the row's message.
/// </param>
internal sealed record RememberedGroup(
    [property: JsonPropertyName("group")] string Group, [property: JsonPropertyName("topic")] string Topic,
    [property: JsonPropertyName("since")] long SinceUnixMs)
{
    [JsonIgnore]
    public GroupNameDto Name => new(Group, Topic);
}

/// <summary>
/// The list of consumer groups that is stored in the outbox's database. An outbox row is not deleted until the listed
/// groups of its topic have finished its message. That holds even in a flood that has never had those groups, such as a
/// new flood, or one that runs the application's previous version during a deployment.
/// </summary>
internal static class RememberedGroups
{
    private const string RowName = "groups";

    public static async Task<List<RememberedGroup>> ReadAsync(OutboxTable table, CancellationToken cancellation) =>
        (await ReadRowAsync(table, cancellation).ConfigureAwait(false)).Value ?? [];

    /// <summary>
    /// Adds and removes groups, and returns the new list. It writes nothing if nothing changes. New entries get the
    /// time <c>since</c>, or else the current time.
    /// </summary>
    public static async Task<List<RememberedGroup>> ChangeAsync(
        OutboxTable table, IReadOnlyCollection<GroupNameDto> added, IReadOnlyCollection<GroupNameDto> removed,
        DateTimeOffset? since, CancellationToken cancellation)
    {
        while (true)
        {
            var row = await ReadRowAsync(table, cancellation).ConfigureAwait(false);
            var (before, time) = (row.Value ?? [], (since ?? DateTimeOffset.UtcNow).ToUnixTimeMilliseconds());
            var after = before.Concat(added.Select(name => new RememberedGroup(name.Group, name.Topic!, time)))
                .DistinctBy(one => one.Name).ExceptBy(removed, one => one.Name).ToList();
            if (after.SequenceEqual(before) || await table.State.TryWriteAsync(
                RowName, row.Version, after, OutboxStateJson.Default.ListRememberedGroup, cancellation)
                .ConfigureAwait(false) is not null) return after;
        }
    }

    private static Task<Versioned<List<RememberedGroup>>> ReadRowAsync(
        OutboxTable table, CancellationToken cancellation) =>
        table.State.ReadAsync(RowName, OutboxStateJson.Default.ListRememberedGroup, cancellation);
}
