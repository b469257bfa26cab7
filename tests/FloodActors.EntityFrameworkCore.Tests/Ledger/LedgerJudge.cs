using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>Compares the two databases, after every reminder has become due and the flood is idle.</summary>
internal static class LedgerJudge
{
    /// <summary>
    /// A history with fewer cancellations in time proves too little. <see cref="FaultInjector"/> waits for two of them
    /// before each of a round's six faults.
    /// </summary>
    public const int MinTimelyCancellations = 12;

    /// <summary>Returns a violation for each late reminder in a history that ends before their due times.</summary>
    public static List<string> FindEarlyReminders(LedgerHistory history, TimeSpan lateReminder) =>
    [
        .. history.Transfers.Where(transfer => transfer.RemindAfter == lateReminder).Select(transfer => transfer.Id)
            .Intersect(history.Reminders.Select(row => row.TransferId))
            .Select(id => $"Transfer {id} was reminded before its due time."),
    ];

    /// <summary>Returns the size of a history, and the rules that it breaks.</summary>
    /// <param name="history">The state at the end.</param>
    /// <param name="lateReminder">The delay of the reminders whose cancellations are all in time.</param>
    public static (string Summary, List<string> Violations) Judge(LedgerHistory history, TimeSpan lateReminder)
    {
        List<string> violations = [];
        var transfers = history.Transfers.ToDictionary(transfer => transfer.Id);
        var cancelled = history.Cancellations.Select(row => row.TransferId).ToHashSet();
        var credits = history.Credits.ToLookup(row => row.TransferId);
        var confirmations = history.Confirmations.ToLookup(row => row.TransferId);
        var reminders = history.Reminders.ToLookup(row => row.TransferId);
        var deadLetters = history.DeadLetters.ToLookup(letter => letter.TransferId, letter => letter.Topic);

        var affected = credits.Select(rows => rows.Key).Union(confirmations.Select(rows => rows.Key))
            .Union(reminders.Select(rows => rows.Key)).Union(deadLetters.Select(topics => topics.Key));
        foreach (var id in affected.Except(transfers.Keys)) violations.Add($"Uncommitted transfer {id} has effects.");
        foreach (var (id, transfer) in transfers.OrderBy(pair => pair.Key))
        {
            var (credited, confirmed) = (credits[id].Count(), confirmations[id].Count());
            var (reminded, isCancelled) = (reminders[id].Count(), cancelled.Contains(id));
            // Only the closed account rejects a transfer. Every other failure is transient, and must be retried.
            var isRejected = transfer.AccountId == AccountsService.ClosedAccount;
            Expect(id, credited == (isRejected ? 0 : 1), $"has {credited} credits");
            Expect(id, confirmed == (isRejected ? 0 : 1), $"has {confirmed} confirmations");
            Expect(id, !isRejected || deadLetters[id].Contains("transfers"), "failed, but has no dead letter");
            foreach (var topic in deadLetters[id])
                Expect(id, isRejected && topic == "transfers", $"has a dead letter in {topic}");
            Expect(
                id, credits[id].All(row => (row.AccountId, row.Amount) == (transfer.AccountId, transfer.Amount)),
                "is credited with another account or amount");
            Expect(id, isCancelled || confirmed == 0 || !transfer.CancelsWhenConfirmed, "lacks its cancellation");
            if (!isCancelled) Expect(id, reminded == 1, $"has {reminded} reminders");
            else if (transfer.RemindAfter == lateReminder) Expect(id, reminded == 0, "has a cancelled reminder");
            else Expect(id, reminded <= 1, $"has {reminded} reminders"); // the cancellation raced with the due time
        }
        foreach (var (id, balance) in history.Accounts)
        {
            var sum = history.Credits.Where(row => row.AccountId == id).Sum(row => (long)row.Amount);
            if (balance != sum) violations.Add($"Account {id} has a balance of {balance}, but credits of {sum}.");
        }
        var inTime = cancelled.Count(id => transfers.GetValueOrDefault(id)?.RemindAfter == lateReminder);
        if (inTime < MinTimelyCancellations)
            violations.Add(
                $"Only {inTime} reminders were cancelled in time, instead of at least {MinTimelyCancellations}.");
        return ($"{transfers.Count} transfers, {confirmations.Count} confirmed, {reminders.Count} reminded, {inTime} "
            + $"cancelled in time, {history.DeadLetters.Count} dead letters", violations);

        void Expect(int id, bool holds, string violation)
        {
            if (!holds) violations.Add($"Transfer {id} {violation}.");
        }
    }
}
