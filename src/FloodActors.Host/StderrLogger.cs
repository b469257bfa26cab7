using System.Globalization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using FloodActors.Host.Output;

namespace FloodActors.Host;

/// <summary>
/// Buffers log lines until the node has started. If startup fails, the user sees a single line with the reason and not
/// Akka's log.
/// </summary>
internal sealed class StartupLogBuffer(Action<string> write) : Setup
{
    private readonly object _gate = new();
    private List<string>? _buffered = [];
    private bool _discard;

    public StartupLogBuffer()
        : this(StandardError.WriteLine)
    {
    }

    public void Write(string line)
    {
        lock (_gate)
        {
            if (_buffered is not null) _buffered.Add(line);
            else if (!_discard) write(line);
        }
    }

    public void Release()
    {
        lock (_gate)
        {
            foreach (var line in _buffered ?? []) write(line);
            _buffered = null;
        }
    }

    public void Discard()
    {
        lock (_gate) (_buffered, _discard) = (null, true);
    }
}

/// <summary>
/// An Akka logger that writes one line per entry to standard error, because standard output is reserved for the node's
/// events.
/// <para>
/// The logger does not use Akka's logger mailbox. At shutdown, that mailbox prints its remaining entries to standard
/// output, regardless of <c>stdout-loglevel</c>.
/// </para>
/// </summary>
/// <remarks>
/// The .NET console logger is unsuitable: it writes from its own thread, ignores the prompt, and cannot buffer lines
/// during startup.
/// </remarks>
internal sealed class StderrLogger : UntypedActor
{
    /// <summary>
    /// Text fragments that identify log messages which the output already shows as events:
    /// <see cref="PeerUnreachable"/>, <see cref="PeerRefused"/>, <see cref="PeerLagged"/>, <see cref="StoreFailed"/>
    /// and <see cref="StoreRecovered"/>. <c>StderrLoggerTests</c> checks that the fragments still match what the
    /// library logs.
    /// </summary>
    internal static readonly string[] EventMessageFragments =
    [
        "is unreachable; retrying", "No link with ", "was disconnected or is too slow", "Store writes are failing",
        "Store writes have recovered",
    ];

    /// <summary>The beginnings of the messages that Akka.Remote logs at every failed dial.</summary>
    internal static readonly string[] FailedDialPrefixes =
        ["Tried to associate with unreachable", "Removing receive buffers"];

    private readonly StartupLogBuffer _logs;
    private readonly bool _verbose;
    private readonly bool _debug;

    public StderrLogger()
    {
        var settings = Context.System.Settings;
        _logs = settings.Setup.Get<StartupLogBuffer>().GetOrElse(new StartupLogBuffer());
        _verbose = Logging.LogLevelFor(settings.LogLevel) <= LogLevel.InfoLevel;
        _debug = Logging.LogLevelFor(settings.LogLevel) <= LogLevel.DebugLevel;
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InitializeLogger:
                Sender.Tell(new LoggerInitialized());
                break;
            case LogEvent entry:
                Write(entry);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static bool IsEvent(string message) =>
        EventMessageFragments.Any(text => message.Contains(text, StringComparison.Ordinal));

    private void Write(LogEvent entry)
    {
        if (!_verbose && IsReportedAsEvent(entry)) return;
        if (!_debug && IsFailedDial(entry)) return;
        var cause = entry.Cause is not { } exception ? "" : $": {exception.GetType().Name}: {exception.Message}";
        var start = OsServiceIntegration.HasJournal
            ? OsServiceIntegration.PriorityPrefix(entry.LogLevel())
            : $"{TimeOf(entry)} {entry.LogLevel().StringFor()} ";
        _logs.Write($"{start}{entry.LogSource.Split('#')[0]} {entry.Message}{cause}{HintFor(entry)}");
        if (!_verbose) return;
        for (var inner = entry.Cause; inner is not null; inner = inner.InnerException)
            WriteTrace(inner, inner != entry.Cause);
    }

    /// <summary>Extends Akka's warning about silent seeds. A cluster with another name ignores this node.</summary>
    private static string HintFor(LogEvent entry) =>
        $"{entry.Message}".Contains("Couldn't join seed nodes", StringComparison.Ordinal)
            ? $". If the cluster's actor system is not named '{Context.System.Name}', write its name in the seed: "
                + $"--seed {((ExtendedActorSystem)Context.System).Provider.DefaultAddress.Protocol}://NAME@HOST:PORT"
            : "";

    /// <summary>
    /// Formats an entry's timestamp. A terminal gets local time, to match the message times. Redirected output gets UTC
    /// with a <c>Z</c> suffix.
    /// </summary>
    private static string TimeOf(LogEvent entry) => Console.IsErrorRedirected
        ? entry.Timestamp.ToString("HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : entry.Timestamp.ToLocalTime().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    /// <summary>
    /// Writes an exception's stack trace, one frame per line. The exception message stays on one line, because it may
    /// contain untrusted text.
    /// </summary>
    private void WriteTrace(Exception exception, bool withMessage)
    {
        if (withMessage) _logs.Write($"  caused by {exception.GetType().Name}: {exception.Message}");
        foreach (var line in exception.StackTrace?.Split('\n') ?? []) _logs.Write($"  {line.Trim()}");
    }

    /// <summary>
    /// Returns true for entries that the output already shows as a flood event. These include Akka.Remote's warnings
    /// for each failed dial and each closed connection.
    /// </summary>
    private static bool IsReportedAsEvent(LogEvent entry)
    {
        if (entry.LogClass == typeof(FloodActor) && IsEvent(entry.Message.ToString()!)) return true;
        if (entry.Cause?.GetType().Name == "EndpointDisassociatedException") return true;
        return IsOfRemoting(entry) && entry.LogLevel() <= LogLevel.WarningLevel;
    }

    /// <summary>
    /// Returns true for the entries that Akka.Remote logs at every failed connection attempt. They are hidden except at
    /// Debug level, because the flood logs the failure itself.
    /// </summary>
    private static bool IsFailedDial(LogEvent entry) => IsOfRemoting(entry)
        && entry.Message.ToString() is { } text
        && FailedDialPrefixes.Any(prefix => text.StartsWith(prefix, StringComparison.Ordinal));

    private static bool IsOfRemoting(LogEvent entry) =>
        entry.LogSource.StartsWith("remoting", StringComparison.Ordinal)
        || entry.LogClass?.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) == true;
}
