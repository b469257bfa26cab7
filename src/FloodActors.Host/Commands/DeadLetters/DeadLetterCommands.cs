using System.Text.Json.Nodes;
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
            if (selection.Search is not { Find: null, Cause: null, IsNewestFirst: false, Limit: int.MaxValue })
                throw HostException.Usage("give the NAME of a subscription or group; 'flood dead-letters' lists them.");
            foreach (var (name, topic, count) in await selection.QueuesAsync())
            {
                Console.Out.WriteLine(json
                    ? TerminalSafeJson.TextOf(
                        new JsonObject { ["subscriber"] = name, ["listensTo"] = topic, ["setAside"] = count })
                    : TerminalSanitizer.Of($"{count,8}  {name}{(topic is null ? "" : $" --topic {topic}")}"));
            }
            return ExitCodes.Done;
        }
        selection = await selection.WithTopicAsync();
        var (omissions, isDetailed) = (new HashSet<string>(), selection.Search.Ids is not null);
        var all = (await selection.ListAsync(omission => omissions.Add(omission)))
            .SelectMany(page => page.DeadLetters).ToList();
        foreach (var omission in omissions) Warn(omission);
        if (all.Count + omissions.Count == 0 && !json) throw await NothingFound(selection);
        foreach (var dead in all)
            Console.Out.WriteLine(json ? TerminalSafeJson.TextOf(dead) : TextOf(dead, isDetailed));
        return ExitCodes.Done;
    }

    /// <summary>Lists the causes of dead letters with their counts, largest first.</summary>
    public static async Task<int> ListCauses(DeadLetterSelection selection, bool json)
    {
        if (selection is not { Name: not null, Search: { Cause: null, IsNewestFirst: false, Limit: int.MaxValue } })
            throw HostException.Usage("--causes needs a NAME, and takes no --cause, --newest or --limit.");
        var counts = selection.Search with { Limit = 0, IsNewestFirst = true };
        selection = await (selection with { Search = counts }).WithTopicAsync();
        var page = (await selection.ListAsync(Warn))[0];
        WarnOfUnsearched(page.Unsearched);
        if (page.Matches == 0 && !json) throw await NothingFound(selection);
        foreach (var cause in page.Causes)
        {
            Console.Out.WriteLine(json ? TerminalSafeJson.TextOf(cause)
                : TerminalSanitizer.Of($"{cause.Count,8}  {cause.Cause}  {cause.Label}"));
        }
        if (page.OtherCauses is > 0 and var others)
            Warn($"The list omits {Plural.Count(others, "rarer cause")}: narrow it with --find.");
        return ExitCodes.Done;
    }

    /// <summary>Requests redelivery of dead-lettered messages, or discards them.</summary>
    public static async Task<int> Retry(DeadLetterSelection selection, bool discards)
    {
        if (selection.Search is { Ids: not null } and not { Find: null, Cause: null })
            throw HostException.Usage("--message cannot be combined with --find or --cause.");
        var found = await selection.WithTopicAsync();
        // Discarding cannot be undone, and the command may be meant for an all-topics subscription of the same name.
        if (discards && found.Topic != selection.Topic)
            throw HostException.Failed($"to discard the dead letters of {found.Name}, add --topic {found.Topic}.");
        var ((count, unsearched), isPaused) = await found.ChangeAsync(discards, Warn);
        WarnOfUnsearched(unsearched);
        if (count == 0) throw await NothingFound(found);
        var what = Plural.Count(count, "message");
        var when = isPaused ? $"when the pause of {found.Name} ends" : $"now, or when {found.Name} next starts";
        // A store file does not tell whether a group is paused.
        if (found is { Store: not null, Topic: not null }) when += ", unless it is paused";
        Console.Out.WriteLine(discards ? $"{what} discarded." : $"{what} will be retried {when}.");
        return ExitCodes.Done;
    }

    public static async Task<int> DeleteGroup(string? node, string name, string topic)
    {
        if (!await TransientNode.RunAsync(node, flood => flood.DeleteGroupAsync(topic, name)))
            throw HostException.Failed($"there is no group {name} in topic {topic}; 'flood groups' lists the groups.");
        Console.Out.WriteLine(TerminalSanitizer.Of($"The group {name} is deleted."));
        return ExitCodes.Done;
    }

    private static void Warn(string text) => Console.Error.WriteLine(TerminalSanitizer.Of(text));

    private static void WarnOfUnsearched(int count)
    {
        if (count == 0) return;
        Warn($"The search has not reached {Plural.Count(count, "older dead letter")}: run this command on the node's "
            + "machine, without a URL.");
    }

    private static string TextOf(DeadLetterJson dead, bool isDetailed)
    {
        var payload = HumanFormat.Truncate($"{dead.Message.Payload}", isDetailed ? int.MaxValue : PayloadColumns);
        var tried = dead.Attempts switch
        {
            0 => "unreadable",
            1 => "tried once",
            var attempts => $"tried {attempts} times",
        };
        var text = TerminalSanitizer.Of(
            $"{JsonFieldFormatter.Time(dead.LastFailure)}  {dead.Id}  {tried}, payload {payload}: {dead.Reason}"
            + (dead.InnerError is { } inner ? $" ---> {inner}" : ""));
        if (isDetailed && dead.Exception is { } exception) text += $"\n{TerminalSanitizer.Lines(exception)}";
        if (isDetailed && dead.TraceId is { } trace) text += $"\nTrace id: {TerminalSanitizer.Of(trace)}";
        return text;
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
            + (selection.Search.Ids is { } ids ? $" with the id {string.Join(" or ", ids)}" : "")
            + (selection.Search.Cause is { } cause ? $" with the cause {cause}" : "")
            + (selection.Search.Find is { } text ? $" that contain '{text}'" : "")
            + (others.Count > 0 ? $"; there are some {string.Join(", ", others)}."
                : topic is not null && selection.Node is null
                    ? ". For a consumer group without a member on this node, use --node." : "."));
    }
}
