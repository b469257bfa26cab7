namespace FloodActors.Simulation.Tests;

/// <summary>Strict rules for default settings, which excuse no gap, whether or not an event reports it.</summary>
internal static class DefaultSettingsRules
{
    /// <summary>Runs the simulation, and describes the first violation of an invariant or a strict rule.</summary>
    public static string? Violation(SimWorld world)
    {
        string? alarm = null;
        HashSet<SimNode> linked = [];
        world.Oracle.Watch += (node, happened) =>
        {
            if (happened is PeerConnected) linked.Add(node);
            if (happened is MessagesMissed or PeerLagged) alarm ??= $"{node.Name} raised {happened}";
        };
        if (world.Run(isTimed: false).Broken is { } broken) return broken.ToString();
        var runs = linked.Select(node => node.Record).ToList();
        return alarm ?? runs.Select(run => Discontinuity(world, run))
            .Concat(world.Alive.Select(node => Loss(world, node.Record, runs)))
            .FirstOrDefault(text => text is not null);
    }

    /// <summary>
    /// Finds a message that does not directly follow the previous one of its publisher. History may begin anywhere, but
    /// must then continue without a hole. Only a node with a store may add older history afterwards.
    /// </summary>
    private static string? Discontinuity(SimWorld world, ExpectedNodeState run)
    {
        var messages = world.Oracle.Model.Messages;
        foreach (var all in run.History.GroupBy(index => messages[index].Authors[0]))
        {
            var delivered = all.Where(index => run.Node.Store is null || index >= all.First());
            var published = messages.Skip(delivered.First()).Where(message => message.Authors[0] == all.Key)
                .Select(message => message.Index).Append(-1);
            foreach (var (actual, expected) in delivered.Zip(published).Where(pair => pair.First != pair.Second))
                return $"{run.Node.Name} delivered message {actual} of {all.Key.Name} instead of {expected}";
        }
        return null;
    }

    /// <summary>
    /// Finds a message that a node lacks, although it was published after the node started, or after the node's
    /// previous run had ended. Only a message that died with its killed publisher may be missing.
    /// </summary>
    private static string? Loss(SimWorld world, ExpectedNodeState run, List<ExpectedNodeState> runs)
    {
        var since = runs.Where(other => other != run && other.Node.Index == run.Node.Index)
            .Max(previous => (long?)previous.EndedAt) ?? run.StartedAt;
        foreach (var message in world.Oracle.Model.Messages)
        {
            if (message.AppendedAt <= since || run.Delivered.Contains(message.Index)) continue;
            var author = ((ExpectedNodeState)world.Oracle.Model.Receivers[message.Authors[0].Incarnation]).Node;
            if (author.LeaveBy is not null || world.Alive.Any(node => node.Record.Delivered.Contains(message.Index)))
                return $"{run.Node.Name} lacks message {message.Index} of {author.Name}";
        }
        return null;
    }
}
