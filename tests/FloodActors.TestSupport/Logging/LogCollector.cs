using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FloodActors.Tests;

/// <summary>Collects what an application writes to <see cref="ILogger"/>: by default, warnings and errors.</summary>
public sealed class LogCollector : ILoggerProvider
{
    public LogLevel MinLevel { get; init; } = LogLevel.Warning;

    public ConcurrentQueue<Entry> Entries { get; } = [];

    /// <summary>The texts of the entries from <see cref="MinLevel"/> up.</summary>
    public ConcurrentQueue<string> Warnings { get; } = [];

    public bool Contains(string text) => With(text).Count > 0;

    public IReadOnlyList<string> With(string text) => [.. Warnings.Where(line => line.Contains(text))];

    /// <summary>Waits for an entry that contains a text, and returns its whole text.</summary>
    public async Task<string> ExpectAsync(string text)
    {
        await Eventually.Holds(() => Contains(text), $"'{text}' is logged");
        return With(text)[0];
    }

    /// <summary>Waits for an entry that contains a text, and returns the entry.</summary>
    public async Task<Entry> WaitForAsync(string text)
    {
        var whole = await ExpectAsync(text);
        return Entries.First(entry => entry.Text == whole);
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void Dispose()
    {
    }

    public sealed record Entry(
        string Category, LogLevel Level, int Id, string Text, Exception? Exception, object? State)
    {
        public Dictionary<string, object?> Fields =>
            (State as IEnumerable<KeyValuePair<string, object?>>)?.DistinctBy(pair => pair.Key).ToDictionary() ?? [];
    }

    private sealed class Logger(LogCollector owner, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= owner.MinLevel;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            var text = formatter(state, exception);
            owner.Entries.Enqueue(new Entry(category, logLevel, eventId.Id, text, exception, state));
            owner.Warnings.Enqueue(text);
        }
    }
}
