using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

public sealed class LedgerJudgeTests
{
    // The ids of the transfers. Those from Cancelled on are cancelled in time.
    private const int Reminded = 1, Closed = 2, Raced = 3, Cancelled = 4, Uncommitted = 99;

    private static readonly TimeSpan Late = TimeSpan.FromHours(1);

    private static readonly Dictionary<string, Action<LedgerHistory>> Faults = new()
    {
        ["Transfer 1 has 2 credits."] = history => history.Credits.Add(history.Credits[0]),
        ["Transfer 1 has 2 confirmations."] = history => history.Confirmations.Add(new(Reminded)),
        ["Transfer 1 has 2 reminders."] = history => history.Reminders.Add(new(Reminded)),
        ["Transfer 1 has 0 credits."] = history => DeadLetter(history, "transfers", history.Credits),
        ["Transfer 1 has 0 confirmations."] = history => DeadLetter(history, "credits", history.Confirmations),
        ["Transfer 1 has 0 reminders."] = history => DeadLetter(history, "reminders", history.Reminders),
        ["Transfer 1 has a dead letter in transfers."] = history => history.DeadLetters.Add(("transfers", Reminded)),
        ["Transfer 2 has a dead letter in reminders."] = history => history.DeadLetters.Add(("reminders", Closed)),
        ["Transfer 2 failed, but has no dead letter."] = history => history.DeadLetters.Clear(),
        ["Transfer 2 has 1 credits."] = history => history.Credits.Add(new(Closed, AccountsService.ClosedAccount, 1)),
        ["Transfer 2 has 1 confirmations."] = history => history.Confirmations.Add(new(Closed)),
        ["Transfer 3 has 2 reminders."] = history => history.Reminders.Add(new(Raced)),
        ["Transfer 4 has a cancelled reminder."] = history => history.Reminders.Add(new(Cancelled)),
        ["Transfer 1 is credited with another account or amount."] =
            history => history.Credits[0] = history.Credits[0] with { Amount = 2 },
        ["Transfer 1 lacks its cancellation."] =
            history => history.Transfers[0] = history.Transfers[0] with { CancelsWhenConfirmed = true },
        ["Uncommitted transfer 99 has effects."] = history => history.Reminders.Add(new(Uncommitted)),
        ["Account 1 has a balance of 0, but credits of 14."] = history => history.Accounts[0] = new(1, Balance: 0),
        ["Only 11 reminders were cancelled in time, instead of at least 12."] = history =>
        {
            history.Cancellations.Remove(new(Cancelled));
            history.Reminders.Add(new(Cancelled));
        },
    };

    public static TheoryData<string> Violations => new(Faults.Keys);

    [Fact]
    public void Correct_history_has_no_violation() => Assert.Empty(LedgerJudge.Judge(Correct(), Late).Violations);

    [Theory, MemberData(nameof(Violations))]
    public void Bad_history_is_reported(string violation)
    {
        var history = Correct();

        Faults[violation](history);

        Assert.Contains(violation, LedgerJudge.Judge(history, Late).Violations);
    }

    /// <summary>Replaces an effect of the first transfer with a dead letter.</summary>
    private static void DeadLetter<T>(LedgerHistory history, string topic, List<T> effects)
    {
        effects.RemoveAt(0);
        history.DeadLetters.Add((topic, Reminded));
    }

    private static LedgerHistory Correct()
    {
        var cancelled = Enumerable.Range(Cancelled, LedgerJudge.MinTimelyCancellations).ToList();
        List<int> credited = [Reminded, Raced, .. cancelled];
        return new LedgerHistory
        {
            Transfers =
            [
                .. credited.Select(id => new Transfer(id, 1, 1, id == Raced ? TimeSpan.Zero : Late, false)),
                new Transfer(Closed, AccountsService.ClosedAccount, 1, Late, false),
            ],
            Cancellations = [new(Raced), .. cancelled.Select(id => new Cancellation(id))],
            Confirmations = [.. credited.Select(id => new Confirmation(id))],
            Reminders = [new(Reminded), new(Closed), new(Raced)],
            Credits = [.. credited.Select(id => new Credit(id, AccountId: 1, Amount: 1))],
            Accounts = [new(1, Balance: credited.Count)],
            DeadLetters = [("transfers", Closed)],
        };
    }
}
