using System.Collections.Concurrent;
using Akka.Event;

namespace FloodActors.Topics;

/// <summary>Logs undecodable values.</summary>
internal static class UndecodableValueLog
{
    /// <summary>Logs an undecodable keyed value, once per value.</summary>
    /// <param name="flood">The node.</param>
    /// <param name="undecodable">The value and the reason.</param>
    /// <param name="keepsPrevious">True if a map goes on showing the key's previous value.</param>
    public static void Log(Flood flood, MessageUndecodable undecodable, bool keepsPrevious)
    {
        var message = undecodable.Message;
        var logged = flood.StateOf<LoggedValues>();
        var key = (message.Topic!, message.Key!);
        if (logged.TryGetValue(key, out var last) && last == message.Id) return;
        logged[key] = message.Id;
        flood.Log.Log(
            keepsPrevious ? LogLevel.ErrorLevel : LogLevel.WarningLevel, null,
            "The value of '{Key}' in the topic '{Topic}', written by {Origin}, was skipped: {Reason}{Advice}",
            message.Key, message.Topic, message.Origin, undecodable.Reason, !keepsPrevious ? ""
                : " The map keeps the previous value until it is reopened. Write a value of the map's type again; with "
                + "'flood send' or the dashboard, write it as JSON.");
    }

    /// <summary>
    /// Returns a callback that logs only the first undecodable message, because a log may contain many.
    /// </summary>
    public static Action<MessageUndecodable> LogFirst(Flood flood)
    {
        var hasLogged = false;
        return undecodable =>
        {
            if (hasLogged) return;
            hasLogged = true;
            flood.Log.Warning(
                "The message {MessageId} of the topic '{Topic}', written by {Origin}, was skipped, and more may "
                    + "follow: {Reason}",
                undecodable.Message.Id, undecodable.Message.Topic, undecodable.Message.Origin, undecodable.Reason);
        };
    }

    private sealed class LoggedValues : ConcurrentDictionary<(string Topic, string Key), MessageId>;
}
