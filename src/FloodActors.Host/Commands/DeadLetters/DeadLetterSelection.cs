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
/// <param name="Search">Selects dead letters in the queue.</param>
internal sealed record DeadLetterSelection(
    string? Store, string? Node, string? Name, string? Topic, DeadLetterSearch Search)
{
    /// <summary>This many ids fit in the body of one HTTP request.</summary>
    private const int IdsPerRequest = 100;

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

    /// <summary>Returns the pages of the listing.</summary>
    /// <param name="onOmitted">Called with a description of dead letters that cannot be listed.</param>
    public async Task<List<DeadLettersJson>> ListAsync(Action<string> onOmitted)
    {
        var isGroup = await IsReplicatedGroupAsync();
        if (!DashboardClient.IsUrl(Node, out _))
        {
            var listing = await WithQueueAsync(isGroup, onOmitted, queue => Search.ListAsync(queue));
            return [listing.ToJson(int.MaxValue, isForCli: true)];
        }
        if (Search is not { Find: null, Cause: null, IsNewestFirst: false, Limit: int.MaxValue })
            return await QueryPagesAsync(isGroup);
        var oldest = await QueryAsync(isGroup, Search);
        var omitted = oldest.Total - oldest.DeadLetters.Count;
        if (omitted > 0 && Search.Ids is null)
            onOmitted($"{omitted} newer dead letters are omitted: list them with --newest or --limit.");
        return [oldest];
    }

    /// <summary>Retries or discards all matches. Also returns whether the group is known to be paused.</summary>
    public async Task<((int Count, int Unsearched) Changed, bool IsPaused)> ChangeAsync(
        bool discards, Action<string> onDamaged)
    {
        var isGroup = await IsReplicatedGroupAsync();
        if (DashboardClient.IsUrl(Node, out var url))
            return (await PostChangeAsync(url, isGroup, discards), isGroup && await IsPausedAsync());
        if (!isGroup)
        {
            var changed = await WithQueueAsync(isGroup, onDamaged, queue => Search.ChangeAsync(queue, discards));
            return (changed, Store is null && Topic is not null && await IsPausedAsync());
        }
        return await TransientNode.RunAsync(Node, async flood => (
            await Search.ChangeAsync((DeadLetterQueue)flood.GroupDeadLetters(Topic!, Name!), discards),
            (await flood.GetGroupsAsync())
                .Any(one => (one.Name, one.Topic) == (Name, Topic) && one.Pause is not null)));
    }

    /// <summary>Asks the node for the pause. An error is only a warning, because the change has been made.</summary>
    private async Task<bool> IsPausedAsync()
    {
        try
        {
            return await FindGroupAsync() is { Pause: not null };
        }
        catch (HostException e)
        {
            Console.Error.WriteLine(TerminalSanitizer.Of($"Whether {Name} is paused is unknown: {e.Message}"));
            return false;
        }
    }

    private async Task<(int Count, int Unsearched)> PostChangeAsync(Uri url, bool isGroup, bool discards)
    {
        var (count, unsearched) = (0, 0);
        foreach (var ids in Search.Ids?.Chunk(IdsPerRequest) ?? [[]])
        {
            var request = new ActionJson(
                Group: isGroup ? Name : null, Subscription: isGroup ? null : Name, Topic: Topic,
                Ids: ids.Length > 0 ? [.. ids.Select(id => $"{id}")] : null, Find: Search.Find, Cause: Search.Cause,
                All: Search is { Ids: null, Find: null, Cause: null });
            var answer = await NodeClient.PostAsync<DeadLetterChangeJson>(
                url, discards ? "dead-letters/discard" : "dead-letters/retry", request);
            (count, unsearched) = (count + answer.Value.Count, answer.Value.Unsearched ?? unsearched);
        }
        return (count, unsearched);
    }

    private async Task<List<DeadLettersJson>> QueryPagesAsync(bool isGroup)
    {
        var (pages, rest) = (new List<DeadLettersJson>(), Search);
        do
        {
            var page = await QueryAsync(isGroup, rest);
            pages.Add(page);
            rest = rest with { Cursor = page.Next, Limit = rest.Limit - page.DeadLetters.Count };
        }
        while (rest is { Cursor: not null, Limit: > 0 });
        return pages;
    }

    private async Task<DeadLettersJson> QueryAsync(bool isGroup, DeadLetterSearch page) =>
        (await NodeClient.QueryAsync<DeadLettersJson>(
            Node, OperatorQueries.DeadLetters, (isGroup ? "group" : "subscription", Name), ("topic", Topic),
            ("find", page.Find), ("cause", page.Cause), ("id", page.Ids?.Single()),
            ("order", page.IsNewestFirst ? "newest" : null),
            ("limit", Math.Min(page.Limit, DeadLetterRequest.MaxListed)), ("cursor", page.Cursor))).Value;

    private Task<T> WithQueueAsync<T>(bool isGroup, Action<string> onDamaged, Func<DeadLetterQueue, Task<T>> use) =>
        isGroup ? TransientNode.RunAsync(Node, flood => use((DeadLetterQueue)flood.GroupDeadLetters(Topic!, Name!)))
            : WithFileAsync(file => use(file.QueueOf(Name!, Topic, onDamaged)));

    /// <summary>
    /// Chooses where the command reads dead letters. True means the copy of a consumer group's dead letters that is
    /// replicated between the nodes, and false means the store file of a node on this machine. If the selected node is
    /// on this machine and runs a member of the group, its file is preferred, because the file also has the dead
    /// letters that are not replicated. If this process cannot see that file, for example because it runs in another
    /// container, the command uses the replicated copy.
    /// </summary>
    private async Task<bool> IsReplicatedGroupAsync()
    {
        if (Node is null || Topic is null) return false;
        var isUrl = DashboardClient.IsUrl(Node, out _);
        var local = isUrl ? [] : (await LocalNodeFinder.FindAsync(Node)).Matching(Node);
        if (!isUrl && local.Count == 0) return true;
        return await FindGroupAsync() is { } group
            && !(local.Any(node => File.Exists(node.Store)) && group.Local);
    }

    private async Task<IReadOnlyList<GroupJson>> GroupsAsync() =>
        (await NodeClient.QueryAsync<GroupsJson>(Node, OperatorQueries.Groups)).Value.Groups;

    private async Task<GroupJson?> FindGroupAsync() =>
        (await GroupsAsync()).FirstOrDefault(group => group.Name == Name && group.Topic == Topic);

    private async Task<List<(string Name, string? Topic, int Count)>> GroupQueuesAsync() =>
        Node is null ? [] : [.. (await GroupsAsync()).Select(group => (group.Name, group.Topic, group.DeadLetters))];

    private async Task<IReadOnlyList<(string Name, string? Topic, int Count)>> StoredQueuesAsync()
    {
        if (DashboardClient.IsUrl(Node, out _))
        {
            var answer = await NodeClient.QueryAsync<SubscribersJson>(Node, OperatorQueries.Subscribers);
            return [.. answer.Value.Subscribers.Select(one => (one.Subscriber, one.Topic, one.SetAside))];
        }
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

    private async Task<T> WithFileAsync<T>(Func<FloodSetAsideFile, Task<T>> use)
    {
        using var file = await StoreFileLocator.OpenAsync(Store ?? Node, FloodSetAsideFile.Open);
        return await use(file);
    }
}
