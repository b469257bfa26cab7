using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>
/// Implements <c>flood failed</c> and <c>flood retry</c>, which operate on the dead-letter queues in a node's store.
/// The node may be running.
/// </summary>
internal static class DeadLetterCommands
{
    /// <summary>
    /// Lists a subscriber's dead-lettered messages. Without a name, lists the subscribers that have any.
    /// </summary>
    public static async Task<int> List(string? store, string? name, string? topic, bool json)
    {
        using var file = await Open(store);
        try
        {
            if (name is null) await ListNames(file, json);
            else await ListMessages(file, name, topic, json);
            return ExitCodes.Done;
        }
        catch (FloodStoreException e)
        {
            throw HostException.Failed(e.Message);
        }
    }

    /// <summary>Requests redelivery of dead-lettered messages, or discards them.</summary>
    public static async Task<int> Retry(string? store, string name, string? topic, MessageId? message, bool discards)
    {
        using var file = await Open(store);
        try
        {
            var count = discards ? file.Discard(name, topic, message) : file.Retry(name, topic, message);
            if (count == 0) throw HostException.Failed(await DescribeEmptyResult(file, name, topic));
            var what = Plural.Count(count, "message");
            Console.Out.WriteLine(
                discards ? $"{what} discarded." : $"{what} will be retried now, or when {name} next starts.");
            return ExitCodes.Done;
        }
        catch (FloodStoreException e)
        {
            throw HostException.Failed(e.Message);
        }
    }

    private static async Task<FloodSetAsideFile> Open(string? store)
    {
        var path = await StoreFileLocator.FindAsync(store);
        try
        {
            return FloodSetAsideFile.Open(path, new FloodSettings { JsonMaxDepth = 512 });
        }
        catch (FloodStoreException e)
        {
            throw HostException.Usage(e.Message, e);
        }
    }

    private static async Task ListNames(FloodSetAsideFile file, bool json)
    {
        foreach (var (name, topic, count) in await file.SubscribersAsync())
        {
            if (!json)
            {
                Console.Out.WriteLine(
                    TerminalSanitizer.Of($"{count,8}  {name}{(topic is null ? "" : $" --topic {topic}")}"));
                continue;
            }
            Write(writer =>
            {
                writer.WriteString("subscriber", name);
                writer.WriteString("listensTo", topic);
                writer.WriteNumber("setAside", count);
            });
        }
    }

    private static async Task ListMessages(FloodSetAsideFile file, string name, string? topic, bool json)
    {
        var defects = new List<string>();
        var all = await file.SetAsideAsync(name, topic, defects.Add);
        foreach (var defect in defects) Console.Error.WriteLine(TerminalSanitizer.Of(defect));
        if (all.Count + defects.Count == 0 && !json)
            throw HostException.Failed(await DescribeEmptyResult(file, name, topic));
        foreach (var entry in all)
        {
            if (json)
            {
                Write(writer =>
                {
                    writer.WriteString("reason", entry.Reason);
                    writer.WriteNumber("attempts", entry.Attempts);
                    writer.WriteString("since", entry.Since);
                    writer.WriteNumber("position", entry.Message.Position);
                    writer.WritePropertyName("message");
                    NodeStateJsonWriter.DataMessage(writer, entry.Message);
                });
                continue;
            }
            var (message, now) = (entry.Message, DateTimeOffset.Now);
            var tried = entry.Attempts switch
            {
                0 => "unreadable",
                1 => "tried once",
                _ => $"tried {entry.Attempts} times",
            };
            Console.Out.WriteLine(TerminalSanitizer.Of(
                $"{HumanFormat.Time(entry.Since, now)}  {message.Id}  {tried}: {entry.Reason}"));
        }
    }

    /// <summary>
    /// Builds the error for an empty result. The same subscriber name may have messages under other topics.
    /// </summary>
    private static async Task<string> DescribeEmptyResult(FloodSetAsideFile file, string name, string? topic)
    {
        var others = (await file.SubscribersAsync()).Where(one => one.Name == name && one.Topic != topic)
            .Select(one => one.Topic is null ? "without --topic" : $"with --topic {one.Topic}").ToList();
        var subscription = topic is null ? name : $"{name} in topic {topic}";
        return $"no failed messages for {subscription}"
            + (others.Count > 0 ? $"; there are some {string.Join(", ", others)}." : ".");
    }

    private static void Write(Action<Utf8JsonWriter> fields)
    {
        using var line = new MemoryStream();
        using (var writer = new Utf8JsonWriter(line, NodeStateJsonWriter.Options))
        {
            writer.WriteStartObject();
            fields(writer);
            writer.WriteEndObject();
        }
        Console.Out.WriteLine(TerminalSafeJson.TextOf(line.GetBuffer().AsSpan(0, (int)line.Length)));
    }
}
