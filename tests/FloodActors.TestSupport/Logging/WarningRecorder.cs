using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FloodActors.Tests;

/// <summary>Collects the warnings and errors of an application.</summary>
public sealed class WarningRecorder : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<string> _warnings = new();

    public bool Contains(string text) => With(text).Count > 0;

    public IReadOnlyList<string> With(string text) =>
        [.. _warnings.Where(warning => warning.Contains(text, StringComparison.Ordinal))];

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel)) _warnings.Enqueue(formatter(state, exception));
    }

    public void Dispose()
    {
    }
}
