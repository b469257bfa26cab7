using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood dead-letters</c>, <c>flood retry</c> and <c>flood delete-group</c>.</summary>
internal static class DeadLetterCommands
{
    /// <summary>The display width of a payload in a list of dead letters.</summary>
    private const int PayloadColumns = 120;

    /// <summary>Lists dead letters. Without a name, lists the subscriptions and groups that have any.</summary>
    public static async Task<int> List(DeadLetterSelection selection, bool json)
    {
        if (selection.Name is null)
        {
            foreach (var (name, topic, count) in await selection.QueuesAsync())
            {
                Console.Out.WriteLine(json
                    ? TerminalSafeJson.TextOf(fields =>
                    {
                        fields.WriteString("subscriber", name);
                        fields.WriteString("listensTo", topic);
                        fields.WriteNumber("setAside", count);
                    })
                    : TerminalSanitizer.Of($"{count,8}  {name}{(topic is null ? "" : $" --topic {topic}")}"));
            }
            return ExitCodes.Done;
        }
        selection = await selection.WithTopicAsync();
        var omissions = new List<string>();
        var all = await selection.ListAsync(omissions.Add);
        foreach (var omission in omissions) Console.Error.WriteLine(TerminalSanitizer.Of(omission));
        if (all.Count + omissions.Count == 0 && !json) throw await NothingFound(selection);
        foreach (var dead in all)
            Console.Out.WriteLine(json ? TerminalSafeJson.TextOf(dead) : TextOf(dead, selection.Message is not null));
        return ExitCodes.Done;
    }

    /// <summary>Requests redelivery of dead-lettered messages, or discards them.</summary>
    public static async Task<int> Retry(DeadLetterSelection selection, bool discards)
    {
        var found = await selection.WithTopicAsync();
        // Discarding cannot be undone, and the command may be meant for an all-topics subscription of the same name.
        if (discards && found.Topic != selection.Topic)
            throw HostException.Failed($"to discard the dead letters of {found.Name}, add --topic {found.Topic}.");
        var count = await found.ChangeAsync(discards);
        if (count == 0) throw await NothingFound(found);
        var what = Plural.Count(count, "message");
        Console.Out.WriteLine(
            discards ? $"{what} discarded." : $"{what} will be retried now, or when {selection.Name} next starts.");
        return ExitCodes.Done;
    }

    public static async Task<int> DeleteGroup(string? node, string name, string topic)
    {
        if (!await TransientNode.RunAsync(node, flood => flood.DeleteGroupAsync(topic, name)))
            throw HostException.Failed($"there is no group {name} in topic {topic}; 'flood groups' lists the groups.");
        Console.Out.WriteLine(TerminalSanitizer.Of($"The group {name} is deleted."));
        return ExitCodes.Done;
    }

    private static string TextOf(JsonElement dead, bool isDetailed)
    {
        var payload = dead.GetProperty("message").GetProperty("payload").GetRawText();
        var tried = dead.GetProperty("attempts").GetInt32() switch
        {
            0 => "unreadable",
            1 => "tried once",
            var attempts => $"tried {attempts} times",
        };
        if (!isDetailed) payload = HumanFormat.Truncate(payload, PayloadColumns);
        var line = TerminalSanitizer.Of(
            $"{HumanFormat.Time(dead.GetProperty("since").GetDateTimeOffset(), DateTimeOffset.Now)}  "
            + $"{dead.GetProperty("id")}  {tried}, payload {payload}: {dead.GetProperty("reason")}");
        return isDetailed && dead.TryGetProperty("exception", out var error) && error.GetString() is { } exception
            ? $"{line}\n{TerminalSanitizer.Lines(exception)}" : line;
    }

    /// <summary>Builds the error for an empty result. The same name may have messages under other topics.</summary>
    private static async Task<HostException> NothingFound(DeadLetterSelection selection)
    {
        var (name, topic) = (selection.Name, selection.Topic);
        var others = (selection.Node is null ? await selection.QueuesAsync() : [])
            .Where(one => one.Name == name && one.Topic != topic)
            .Select(one => one.Topic is null ? "without --topic" : $"with --topic {one.Topic}").ToList();
        return HostException.Failed(
            $"no dead letters for {name}{(topic is null ? "" : $" in topic {topic}")}"
            + (selection.Message is { } id ? $" with the id {id}" : "")
            + (others.Count > 0 ? $"; there are some {string.Join(", ", others)}."
                : topic is not null && selection.Node is null
                    ? ". For a consumer group without a member on this node, use --node." : "."));
    }
}
