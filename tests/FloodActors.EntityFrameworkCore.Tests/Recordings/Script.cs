using System.Collections.Concurrent;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>The recorder's handler. The first word of a message's name says what the handler does with it.</summary>
internal sealed class Script
{
    /// <summary>The failures of a message whose name starts with <c>interrupted</c>.</summary>
    public const int FailuresBeforeInterruption = 2;

    private readonly ConcurrentDictionary<string, int> _calls = new();

    /// <summary>Returns the exceptions, because a thrown one would store this file's path in its stack trace.</summary>
    public Task HandleAsync(HandlerCall call)
    {
        var calls = _calls.AddOrUpdate(call.Name, 1, (_, before) => before + 1);
        Exception? failure = call.Name.Split(' ')[0] switch
        {
            "rejected" => new DeadLetterException(ReasonOf(call.Name)),
            "failing" => new IOException(ReasonOf(call.Name)),
            "interrupted" when calls <= FailuresBeforeInterruption => new IOException(ReasonOf(call.Name)),
            "delayed" => new RetryAfterException(TimeSpan.FromSeconds(10)) { CountsAsAttempt = false },
            "postponed" => new RetryAfterException(TimeSpan.FromDays(50 * 365)) { CountsAsAttempt = false },
            _ => null,
        };
        if (failure is not null) return Task.FromException(failure);
        return call.Name.Split(' ')[0] is "interrupted" or "running"
            ? Task.Delay(Timeout.Infinite, call.Cancellation) : Task.CompletedTask;
    }

    public int CallsOf(string name) => _calls.GetValueOrDefault(name);

    public static string ReasonOf(string name) => $"The shop cannot handle '{name}'.";
}
