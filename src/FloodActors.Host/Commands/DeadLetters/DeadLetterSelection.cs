using System.Text.Json;
using System.Text.Json.Nodes;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>
/// The dead letters that a command line selects, and their source: a store file, a node's HTTP API, or the replicated
/// state of a consumer group, which the CLI reaches by joining the flood.
/// </summary>
/// <param name="Store">The value of <c>--store</c>.</param>
/// <param name="Node">The value of <c>--node</c>.</param>
/// <param name="Name">The name of the subscription or group; null for an overview of all.</param>
/// <param name="Topic">The topic; null for a subscription to all topics.</param>
/// <param name="Message">The id of one message; null for all.</param>
internal sealed record DeadLetterSelection(string? Store, string? Node, string? Name, string? Topic, MessageId? Message)
{
    /// <summary>Returns the subscriptions and groups that have dead letters.</summary>
    public async Task<IEnumerable<(string Name, string? Topic, int Count)>> QueuesAsync()
    {
        var queues = await GroupQueuesAsync();
        queues.AddRange(await StoredQueuesAsync());
        return queues.DistinctBy(queue => (queue.Name, queue.Topic)).Where(queue => queue.Count > 0).Order();
    }

    /// <summary>
    /// Supplies a missing <c>--topic</c>, unless a subscription to all topics has the name.
    /// </summary>
    /// <exception cref="HostException">The source or the topic is ambiguous.</exception>
    public async Task<DeadLetterSelection> WithTopicAsync()
    {
        if (Node is not null && Store is not null) throw HostException.Usage("specify either --store or --node.");
        if (Topic is not null) return this;
        var stored = await StoredQueuesAsync();
        if (stored.Any(queue => queue.Name == Name && queue.Topic is null)) return this;
        // Unlike the HTTP API, a store file lists only the subscriptions that have dead letters.
        if (!DashboardClient.IsUrl(Node, out _)
            && await WithFileAsync(file => Task.FromResult(file.HasAllTopicsSubscription(Name!)))) return this;
        // Ask the default node too, because its store lacks the groups that have no member there.
        var source = (Store ?? Node) is not null ? this
            : this with { Node = (await LocalNodeFinder.FindAsync(null)).Select(null)?.Name };
        var topics = TopicsIn(stored).Union(TopicsIn(await source.GroupQueuesAsync()))
            .OfType<string>().Order().ToList();
        return topics switch
        {
            [] => this,
            [var topic] => source with { Topic = topic },
            _ => throw HostException.Failed(
                $"{Name} has dead letters in several topics: add --topic {string.Join(" or --topic ", topics)}."),
        };

        List<string?> TopicsIn(IEnumerable<(string Name, string? Topic, int Count)> queues) =>
            [.. queues.Where(queue => queue.Name == Name && queue.Count > 0).Select(queue => queue.Topic)];
    }

    /// <summary>Returns the dead letters as JSON objects, oldest first.</summary>
    /// <param name="onOmitted">Called with a description of dead letters that cannot be listed.</param>
    public async Task<IReadOnlyList<JsonElement>> ListAsync(Action<string> onOmitted)
    {
        var isGroup = await IsReplicatedGroupAsync();
        if (DashboardClient.IsUrl(Node, out _))
        {
            var query = string.Join('&', RequestOf(isGroup).Where(field => field.Value is not null)
                .Select(field => $"{field.Key}={Uri.EscapeDataString((string)field.Value!)}"));
            using var answer = await NodeClient.QueryAsync(Node, $"dead-letters?{query}");
            var listed = answer.RootElement.GetProperty("deadLetters").Clone();
            var omitted = answer.RootElement.GetProperty("total").GetInt32() - listed.GetArrayLength();
            if (omitted > 0 && Message is null)
                onOmitted($"{omitted} newer dead letters are omitted: list them on the node's machine, without a URL.");
            // Earlier releases ignore the id in the query.
            return [.. listed.EnumerateArray().Where(IsSelected)];
        }
        var all = isGroup
            ? await TransientNode.RunAsync(Node, flood => flood.GroupDeadLetters(Topic!, Name!).ListAsync())
            : [.. (await WithFileAsync(file => file.SetAsideAsync(Name!, Topic, onOmitted))).Select(
                dead => new DeadLetteredMessage(dead.Message, dead.Reason, dead.Attempts, dead.Since)
                {
                    ExceptionDetails = dead.ExceptionDetails,
                })];
        return [.. all.Where(dead => Message is null || dead.Message.Id == Message).Select(ToJson)];

        bool IsSelected(JsonElement dead) => Message is null || dead.GetProperty("id").ValueEquals($"{Message}");
    }

    /// <summary>Retries or discards the dead letters, and returns their number.</summary>
    public async Task<long> ChangeAsync(bool discards)
    {
        var isGroup = await IsReplicatedGroupAsync();
        if (DashboardClient.IsUrl(Node, out _))
        {
            var request = RequestOf(isGroup);
            request["all"] = Message is null;
            using var answer = await NodeClient.QueryAsync(
                Node, discards ? "dead-letters/discard" : "dead-letters/retry", request.ToJsonString());
            return answer.RootElement.GetProperty("count").GetInt64();
        }
        return isGroup
            ? await TransientNode.RunAsync(Node, flood => discards
                ? flood.GroupDeadLetters(Topic!, Name!).DiscardAsync(Message)
                : flood.GroupDeadLetters(Topic!, Name!).RetryAsync(Message))
            : await WithFileAsync(file => Task.FromResult(
                discards ? file.Discard(Name!, Topic, Message) : file.Retry(Name!, Topic, Message)));
    }

    private static JsonElement ToJson(DeadLetteredMessage dead)
    {
        var bytes = NodeStateJsonWriter.ObjectOf(json =>
        {
            json.WriteString("id", dead.Message.Id.ToString());
            json.WriteString("reason", dead.Reason);
            json.WriteString("exception", dead.ExceptionDetails);
            json.WriteNumber("attempts", dead.Attempts);
            json.WriteString("since", dead.Since);
            json.WriteNumber("position", dead.Message.Position);
            json.WritePropertyName("message");
            NodeStateJsonWriter.DataMessage(json, dead.Message);
        });
        return JsonElement.Parse(bytes.Span, new JsonDocumentOptions { MaxDepth = int.MaxValue });
    }

    private JsonObject RequestOf(bool isGroup) =>
        new() { [isGroup ? "group" : "subscription"] = Name, ["topic"] = Topic, ["id"] = Message?.ToString() };

    /// <summary>
    /// Returns true if <c>--node</c> leads to a consumer group's replicated dead letters. A local node with a member is
    /// read through its store instead, which also has the dead letters that are not replicated.
    /// </summary>
    private async Task<bool> IsReplicatedGroupAsync()
    {
        if (Node is null || Topic is null) return false;
        var isUrl = DashboardClient.IsUrl(Node, out _);
        if (!isUrl && (await LocalNodeFinder.FindAsync(Node)).Matching(Node).Count == 0) return true;
        using var answer = await NodeClient.QueryAsync(Node, AdminQueryNames.Groups);
        return answer.RootElement.TryGetProperty("groups", out var groups) && groups.EnumerateArray().Any(group =>
            group.GetProperty("name").GetString() == Name && group.GetProperty("topic").GetString() == Topic
            && (isUrl || !group.GetProperty("local").GetBoolean()));
    }

    private async Task<List<(string Name, string? Topic, int Count)>> GroupQueuesAsync() =>
        Node is null ? [] : await QueryQueuesAsync(AdminQueryNames.Groups, "name", "deadLetters");

    private async Task<IReadOnlyList<(string Name, string? Topic, int Count)>> StoredQueuesAsync()
    {
        if (DashboardClient.IsUrl(Node, out _)) return await QueryQueuesAsync("subscribers", "subscriber", "setAside");
        try
        {
            return await WithFileAsync(file => file.SubscribersAsync());
        }
        catch (HostException e) when (Store is null)
        {
            throw new HostException(
                e.ExitCode, $"{e.Message} To reach a group without a local store, give NAME, --topic and --node.", e);
        }
    }

    private async Task<List<(string Name, string? Topic, int Count)>> QueryQueuesAsync(
        string route, string name, string count)
    {
        using var answer = await NodeClient.QueryAsync(Node, route);
        return !answer.RootElement.TryGetProperty(route, out var queues) ? [] :
        [
            .. queues.EnumerateArray().Select(queue => (
                queue.GetProperty(name).GetString()!, queue.GetProperty("topic").GetString(),
                queue.GetProperty(count).GetInt32())),
        ];
    }

    private async Task<T> WithFileAsync<T>(Func<FloodSetAsideFile, Task<T>> use)
    {
        using var file = await StoreFileLocator.OpenAsync(Store ?? Node, FloodSetAsideFile.Open);
        return await use(file);
    }
}
