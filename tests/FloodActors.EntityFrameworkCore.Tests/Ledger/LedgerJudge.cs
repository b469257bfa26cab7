using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>Compares the two databases, after every reminder has become due and the flood is idle.</summary>
/// <param name="deadLetters">The transfers that have a dead letter, by topic.</param>
/// <param name="lateReminder">The delay of the reminders whose cancellations are all in time.</param>
internal sealed class LedgerJudge(IReadOnlyDictionary<string, int[]> deadLetters, TimeSpan lateReminder)
{
    private readonly List<string> _violations = [];

    public async Task<(string Summary, List<string> Violations)> JudgeAsync(PaymentsDb payments, AccountsDb accounts)
    {
        var transfers = await payments.Transfers.ToDictionaryAsync(transfer => transfer.Id);
        var cancelled = await payments.Cancellations.Select(row => row.TransferId).ToHashSetAsync();
        var credits = (await accounts.Credits.ToListAsync()).ToLookup(row => row.TransferId);
        var confirmations = (await payments.Confirmations.ToListAsync()).ToLookup(row => row.TransferId);
        var reminders = (await payments.Reminders.ToListAsync()).ToLookup(row => row.TransferId);

        var affected = credits.Select(rows => rows.Key).Union(confirmations.Select(rows => rows.Key))
            .Union(reminders.Select(rows => rows.Key)).Union(deadLetters.Values.SelectMany(ids => ids));
        foreach (var id in affected.Except(transfers.Keys)) _violations.Add($"Uncommitted transfer {id} has effects.");
        foreach (var (id, transfer) in transfers.OrderBy(pair => pair.Key))
        {
            var (credited, confirmed) = (credits[id].Count(), confirmations[id].Count());
            var (reminded, isCancelled) = (reminders[id].Count(), cancelled.Contains(id));
            ExpectOnce(id, "credits", credited, topic: "transfers");
            if (credited > 0) ExpectOnce(id, "confirmations", confirmed, topic: "credits");
            else Expect(id, confirmed == 0, "is confirmed, but not credited");
            Expect(id, credited == 0 || transfer.AccountId != AccountsService.ClosedAccount, "failed, but is credited");
            Expect(
                id, credits[id].All(row => (row.AccountId, row.Amount) == (transfer.AccountId, transfer.Amount)),
                "is credited with another account or amount");
            Expect(id, isCancelled || confirmed == 0 || !transfer.CancelsWhenConfirmed, "lacks its cancellation");
            if (!isCancelled) ExpectOnce(id, "reminders", reminded, topic: "reminders");
            else if (transfer.RemindAfter == lateReminder) Expect(id, reminded == 0, "has a cancelled reminder");
            else Expect(id, reminded <= 1, $"has {reminded} reminders"); // the cancellation raced with the due time
        }
        foreach (var (id, balance) in await accounts.Accounts.ToListAsync())
        {
            var sum = credits.SelectMany(rows => rows).Where(row => row.AccountId == id).Sum(row => (long)row.Amount);
            if (balance != sum) _violations.Add($"Account {id} has a balance of {balance}, but credits of {sum}.");
        }
        var inTime = cancelled.Count(id => transfers.GetValueOrDefault(id)?.RemindAfter == lateReminder);
        return ($"{transfers.Count} transfers, {confirmations.Count} confirmed, {reminders.Count} reminded, {inTime} "
            + $"cancelled in time, {deadLetters.Values.Sum(ids => ids.Length)} dead letters", _violations);
    }

    private void ExpectOnce(int id, string effects, int count, string topic) =>
        Expect(id, count == 1 || (count == 0 && deadLetters[topic].Contains(id)), $"has {count} {effects}");

    private void Expect(int id, bool holds, string violation)
    {
        if (!holds) _violations.Add($"Transfer {id} {violation}.");
    }
}
