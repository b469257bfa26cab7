using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

/// <summary>Records what the handlers have done, and reports the checks that fail.</summary>
internal static class Journal
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private static readonly ConcurrentDictionary<string, TaskCompletionSource> s_entries = [];

    public static Task Add(string entry) => Task.FromResult(SourceOf(entry).TrySetResult());

    public static bool Has(string entry) => SourceOf(entry).Task.IsCompleted;

    public static Task ExpectAsync(params string[] entries) => Task.WhenAll(entries.Select(one => SourceOf(one).Task));

    public static void Require(bool condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        if (!condition) throw new InvalidOperationException($"This is false: {text}");
    }

    /// <summary>A failure sets the exit code. The other checks still run, because publishing again is slow.</summary>
    public static async Task CheckAsync(string name, Func<Task> check)
    {
        try
        {
            await check().WaitAsync(Timeout);
        }
        catch (Exception e)
        {
            Console.WriteLine($"The check '{name}' failed after [{string.Join("; ", s_entries.Keys.Where(Has))}]: {e}");
            Environment.ExitCode = 1;
        }
    }

    private static TaskCompletionSource SourceOf(string entry) =>
        s_entries.GetOrAdd(entry, _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
}
