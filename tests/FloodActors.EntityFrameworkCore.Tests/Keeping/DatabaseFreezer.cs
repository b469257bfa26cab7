using System.Data.Common;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

/// <summary>
/// Holds back an instance's first statement that contains one of the given texts, and from then on the renewals of its
/// lease. To the database, the instance then looks like a process that has frozen just before that statement.
/// </summary>
internal sealed class DatabaseFreezer
{
    private readonly TaskCompletionSource _frozen = new(), _thawed = new(), _mayRenew = new(), _firstChange = new();
    private int _changedRows;

    public DatabaseFreezer(params string[] texts) => Faults = new()
    {
        Before = command => texts.Any(SqlOf(command).Contains) && _frozen.TrySetResult()
            ? _thawed.Task : IsFrozen && ChangesState(command) ? _mayRenew.Task : Task.CompletedTask,
        AfterChange = (command, count) =>
        {
            if (!IsFrozen || ChangesState(command)) return;
            Interlocked.Add(ref _changedRows, count);
            _firstChange.TrySetResult();
        },
    };

    public DatabaseFaults Faults { get; }

    public bool IsFrozen => _frozen.Task.IsCompleted;

    /// <summary>Completes when the first update or deletion of outbox rows after the freeze has run.</summary>
    public Task FirstChange => _firstChange.Task.WaitAsync(TimeSpan.FromMinutes(1));

    /// <summary>
    /// Lets the statement run, and the renewals only after a task. Returns the number of outbox rows that the instance
    /// has changed until then, while it could not know of a takeover.
    /// </summary>
    public async Task<int> ThawAsync(Task until)
    {
        _thawed.SetResult();
        await until;
        _mayRenew.SetResult();
        return Volatile.Read(ref _changedRows);
    }

    /// <summary>Returns a statement with the quotes of standard SQL, also on MariaDB.</summary>
    private static string SqlOf(DbCommand command) => command.CommandText.Replace('`', '"');

    private static bool ChangesState(DbCommand command) =>
        SqlOf(command).StartsWith($"UPDATE \"{nameof(FloodOutboxState)}\"", StringComparison.Ordinal);
}
