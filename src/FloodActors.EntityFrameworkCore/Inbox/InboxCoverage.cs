using FloodActors.Hosting;
using FloodActors.Topics;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Decides which registered handlers an inbox covers, and under which consumer names.</summary>
/// <param name="registrations">All registrations of the host.</param>
/// <param name="flood">The name of the inbox's flood.</param>
/// <param name="options">The inbox's options.</param>
internal sealed class InboxCoverage(
    IEnumerable<HandlerRegistration> registrations, string flood, FloodInboxOptions options)
{
    private readonly HandlerRegistration[] _handlers =
        [.. registrations.Where(one => one is { IsDurable: true, HandlesMessages: true } && one.FloodName == flood)];

    /// <summary>The names of the covered groups and durable subscriptions.</summary>
    public IEnumerable<string> Names => _handlers.Select(handler => handler.DurableName!).Distinct();

    public string ConsumerOf(string name) => options.ConsumerNames.GetValueOrDefault(name, name);

    /// <summary>Returns why the options cannot take effect, as the end of a sentence about the inbox.</summary>
    public string? FindProblem()
    {
        if (options.ConsumerNames.Keys.Except(Names).ToList() is [var unknown, ..])
            return $"names '{unknown}', but covers no handler class with that group or DurableName in the flood "
                + $"'{flood}'. Lambdas, actors and singleton tasks cannot have an inbox. Register a class with "
                + "AddFloodConsumer or AddFloodSubscriber, or correct ConsumerNames.";
        foreach (var (name, consumer) in options.ConsumerNames)
            if (string.IsNullOrWhiteSpace(consumer) || consumer.Length > FloodInboxReceipt.MaxConsumerLength)
                return $"needs a consumer name of 1 to {FloodInboxReceipt.MaxConsumerLength} characters for '{name}'.";
        return null;
    }

    /// <summary>
    /// Checks whether another group or subscription gets the same messages as the named one, and writes the same
    /// consumer name into its receipts (the rows that mark messages as handled). Whichever handled a message first
    /// would then make the other skip it. That is allowed only if both have the same handler classes, as while a group
    /// is being renamed. Returns null if there is no conflict, and otherwise a text that continues "The inbox ...".
    /// </summary>
    public string? FindSharedReceipts(string name)
    {
        var members =
            _handlers.GroupBy(one => (Name: one.DurableName!, one.Topic, one.IsSubscriber), one => one.Handler);
        return (
            from first in members
            where first.Key.Name == name
            from second in members
            where ConsumerOf(first.Key.Name) == ConsumerOf(second.Key.Name)
                && Overlap(first.Key.Topic, second.Key.Topic) && !first.ToHashSet().SetEquals(second)
            select $"would run only one of {Describe(first)} and {Describe(second)} for each message, because both "
                + $"have the consumer name '{ConsumerOf(first.Key.Name)}'. Give them different names.")
            .FirstOrDefault();

        static string Describe(IGrouping<(string Name, string Topic, bool IsSubscriber), Type> member) =>
            $"the {(member.Key.IsSubscriber ? "subscription" : "group")} '{member.Key.Name}' of '{member.Key.Topic}'";
    }

    private static bool Overlap(string first, string second)
    {
        string[] left = first.Split('.'), right = second.Split('.');
        // Fill each pattern's wildcards from the other. The result is a topic that matches both, if there is any.
        var common = string.Join('.', Enumerable.Range(0, Math.Max(left.Length, right.Length)).Select(index =>
            left.ElementAtOrDefault(index) is { } word and not ("*" or ">")
                ? word : right.ElementAtOrDefault(index) ?? "*"));
        return TopicPattern.Matches(first, common) && TopicPattern.Matches(second, common);
    }
}
