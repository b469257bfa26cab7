using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>
/// Replaces the logger that Akka uses once its logging actors have stopped, which writes to standard output. If the
/// actor system logs to <see cref="ILogger"/>, its last entries go there too.
/// </summary>
internal sealed class ShutdownLogger : StandardOutLogger
{
    private volatile ILoggerFactory? _factory;

    public static void Attach(ActorSystem system)
    {
        var usesFactory = system.Settings.Loggers.Any(name =>
            name.Contains(nameof(NodeLogger), StringComparison.Ordinal)
            || name.Contains(nameof(LoggerFactoryLogger), StringComparison.Ordinal));
        if (usesFactory && system.Settings.StdoutLogger is ShutdownLogger logger
            && system.Settings.Setup.Get<LoggerFactorySetup>() is { HasValue: true } setup)
            logger._factory = setup.Value.LoggerFactory;
    }

    protected override void Log(object message)
    {
        try
        {
            if (_factory is not { } factory || message is not LogEvent entry) base.Log(message);
            else if (Filter.ShouldTryKeepMessage(entry, out _)) NodeLogger.Write(factory, entry);
        }
        // A provider may throw any exception, which must not interrupt the termination of the actor that is logging.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            base.Log(message);
        }
    }
}
