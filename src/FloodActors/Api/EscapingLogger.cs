using Akka.Actor;
using Akka.Event;

namespace FloodActors;

/// <summary>
/// Escapes and shortens the arguments of every log entry, so that text from a user or a peer cannot forge a log line or
/// control a terminal. Printable arguments keep their types for structured logging. An exception is replaced only if
/// its message could control a terminal.
/// </summary>
internal sealed class EscapingLogger(ILoggingAdapter inner) : LoggingAdapterBase(inner.Formatter)
{
    public override bool IsDebugEnabled => inner.IsDebugEnabled;

    public override bool IsInfoEnabled => inner.IsInfoEnabled;

    public override bool IsWarningEnabled => inner.IsWarningEnabled;

    public override bool IsErrorEnabled => inner.IsErrorEnabled;

    public static EscapingLogger For(IActorContext context) =>
        new(context.GetLogger(SemanticLogMessageFormatter.Instance));

    public static EscapingLogger For(ActorSystem system, Type type) =>
        new(Logging.GetLogger(system, type, SemanticLogMessageFormatter.Instance));

    public static EscapingLogger For(ActorSystem system, Type type, object source) => new(new BusLogging(
        system.EventStream, LogSource.Create(source, system).Source, type, SemanticLogMessageFormatter.Instance));

    protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null)
    {
        // Many ordinary exceptions have several lines, and log sinks rely on their types.
        if (cause is not null && UnprintableMessagesOf(cause).Any(HasOtherControlsThanLineBreaks))
            cause = new EscapedException(cause);
        if (message is not LogMessage entry) inner.Log(logLevel, cause, Escape($"{message}"));
        else inner.Log(logLevel, cause, entry.Format, entry.Parameters().Select(EscapeArgument).ToArray());
    }

    private static string Escape(string text) => UntrustedTextSanitizer.EscapeMessage(text);

    private static bool HasOtherControlsThanLineBreaks(string text) =>
        text.Any(character => char.IsControl(character) && character is not ('\r' or '\n' or '\t'));

    private static object EscapeArgument(object value) =>
        value?.ToString() is { } text && Escape(text) is var escaped && escaped != text ? escaped : value!;

    /// <summary>Returns the messages in a tree of exceptions that escaping would change, outermost first.</summary>
    private static IEnumerable<string> UnprintableMessagesOf(Exception error)
    {
        if (error.Message is { } text && Escape(text) != text) yield return text;
        IEnumerable<Exception> causes = error is AggregateException all ? all.InnerExceptions
            : error.InnerException is { } cause ? [cause] : [];
        foreach (var message in causes.SelectMany(UnprintableMessagesOf)) yield return message;
    }

    /// <summary>Prints like the original exception, with its stack trace, but with escaped messages.</summary>
    private sealed class EscapedException(Exception original) : Exception(Escape(original.Message), original)
    {
        public override string? StackTrace => InnerException!.StackTrace;

        public override string ToString() => UnprintableMessagesOf(InnerException!).Aggregate(
            $"{InnerException}", (text, message) => text.Replace(message, Escape(message), StringComparison.Ordinal));
    }
}
