using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Collects the warnings and errors that an application logs.</summary>
internal sealed class LogCollector : ILoggerProvider, ILogger
{
    public LogLevel MinLevel { get; init; } = LogLevel.Warning;

    public ConcurrentQueue<string> Warnings { get; } = [];

    /// <summary>Waits for a warning that contains a text, and returns the whole warning.</summary>
    public async Task<string> ExpectAsync(string text)
    {
        await Eventually.Holds(() => Warnings.Any(Matches), $"a warning contains '{text}'");
        return Warnings.First(Matches);

        bool Matches(string line) => line.Contains(text, StringComparison.Ordinal);
    }

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= MinLevel;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel)) Warnings.Enqueue(formatter(state, exception));
    }

    public void Dispose()
    {
    }
}
