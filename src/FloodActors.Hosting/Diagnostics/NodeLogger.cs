using System.IO.Hashing;
using System.Text;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Dispatch;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace FloodActors.Hosting;

/// <summary>
/// Writes the log of a hosted node's actor system to <see cref="ILogger"/>, with a category for each component, event
/// ids and named fields. Akka.Hosting's logger uses one category, and repeats the level and the time in the text.
/// </summary>
internal sealed class NodeLogger : UntypedActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private const string AkkaCategory = "Akka.Actor.ActorSystem";
    private const string GroupsCategory = "FloodActors.Groups";

    /// <summary>
    /// The category for each prefix of the logging class's name; the first match applies. Categories are documented, so
    /// they must not change when an internal class is renamed.
    /// </summary>
    private static readonly (string Prefix, string Category)[] Categories =
    [
        ("FloodActors.Remoting.", "FloodActors.Transport"),
        ("FloodActors.Actors.PeerActor", "FloodActors.Transport"),
        ("FloodActors.Actors.ListenerActor", "FloodActors.Subscriptions"),
        ("FloodActors.Groups.", GroupsCategory),
        ("FloodActors.Discover", "FloodActors.Discovery"),
        ("FloodActors.", "FloodActors.Node"),
        ("", AkkaCategory),
    ];

    private readonly ILoggerFactory _factory =
        Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory;

    private readonly bool _hasSeeds = Context.System.Settings.Setup.Get<LoggerSetup>().Value.HasSeeds;

    /// <summary>
    /// Makes this logger the actor system's only one. Akka fixes its level at start-up, so debug entries are created
    /// only if a category wants them then.
    /// </summary>
    public static void AddTo(AkkaConfigurationBuilder akka, ILoggerFactory factory, bool hasSeeds) => akka
        .AddSetup(new LoggerFactorySetup(factory))
        .AddSetup(new LoggerSetup(hasSeeds))
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLogger<NodeLogger>().LogLevel =
            Categories.Any(entry => factory.CreateLogger(entry.Category).IsEnabled(LogLevel.Debug))
                ? AkkaLevel.DebugLevel : AkkaLevel.InfoLevel);

    protected override void OnReceive(object message)
    {
        if (message is InitializeLogger) Sender.Tell(new LoggerInitialized());
        else if (message is LogEvent entry) Write(_factory, entry, _hasSeeds);
        else Unhandled(message);
    }

    public static void Write(ILoggerFactory factory, LogEvent entry, bool hasSeeds = false)
    {
        var className = entry.LogClass?.FullName ?? "";
        var category = Categories.First(c => className.StartsWith(c.Prefix, StringComparison.Ordinal)).Category;
        var logger = factory.CreateLogger(category);
        var level = entry.LogLevel() switch
        {
            AkkaLevel.DebugLevel => LogLevel.Debug,
            AkkaLevel.InfoLevel => LogLevel.Information,
            // A node with seeds redials every lost neighbour, and warns if that fails. A node that only accepts links
            // does not, so it keeps Akka's warning.
            AkkaLevel.WarningLevel => hasSeeds && IsLostConnection(entry) ? LogLevel.Information : LogLevel.Warning,
            // Two nodes that dialled each other have two connections. If one node is killed, Akka warns about the first
            // connection, and logs the end of the second as an actor's failure. The exception's type is internal.
            _ when entry.Cause?.GetType().Name == "EndpointDisassociatedException" => LogLevel.Debug,
            _ => LogLevel.Error,
        };
        if (!logger.IsEnabled(level)) return;

        var text = entry.Message?.ToString() ?? "";
        var template = (entry.Message as LogMessage)?.Format ?? text.Replace("{", "{{").Replace("}", "}}");
        // The id is a hash of the template, so it is the same in every process and for all values of the fields.
        var id = category == AkkaCategory ? 0 : (int)(XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(template)) >> 1);
        // Only the source names the Akka component, the consumer group or the named flood that an entry is about.
        if (category is AkkaCategory or GroupsCategory || entry.LogSource.Contains("/flood-", StringComparison.Ordinal))
            (text, template) = ($"{entry.LogSource}: {text}", $"{{LogSource}}: {template}");
        var fields = new LogState(text) { new("LogSource", entry.LogSource) };
        if (entry.TryGetProperties(out var properties)) fields.AddRange(properties!);
        // Akka.Hosting's OpenTelemetry processor restores an entry's trace from these fields.
        if (entry.ActivityContext is { } trace)
            fields.AddRange(
                new("Akka.TraceId", trace.TraceId), new("Akka.SpanId", trace.SpanId),
                new("Akka.TraceFlags", (int)trace.TraceFlags));
        fields.Add(new("{OriginalFormat}", template));
        logger.Log(level, id, fields, entry.Cause, static (state, _) => state.ToString());
    }

    /// <summary>True for Akka.Remote's report of a closed connection, or of a failed attempt to reopen it.</summary>
    private static bool IsLostConnection(LogEvent entry) => $"{entry.Message}" is var text
        && (text.StartsWith("Tried to associate with unreachable", StringComparison.Ordinal)
            || (entry.LogClass?.Namespace == "Akka.Remote"
                && text.Contains("Disassociated", StringComparison.Ordinal)));

    private sealed class LoggerSetup(bool hasSeeds) : Setup
    {
        public bool HasSeeds => hasSeeds;
    }

    /// <summary>An entry's fields. Providers such as the JSON console also print the state as text.</summary>
    private sealed class LogState(string text) : List<KeyValuePair<string, object?>>
    {
        public override string ToString() => text;
    }
}
