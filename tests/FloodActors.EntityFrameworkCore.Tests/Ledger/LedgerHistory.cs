using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>The rows of both databases, and the dead letters of all groups.</summary>
internal sealed class LedgerHistory
{
    public List<Transfer> Transfers { get; init; } = [];

    public List<Cancellation> Cancellations { get; init; } = [];

    public List<Confirmation> Confirmations { get; init; } = [];

    public List<Reminder> Reminders { get; init; } = [];

    public List<Credit> Credits { get; init; } = [];

    public List<Account> Accounts { get; init; } = [];

    public List<(string Topic, int TransferId)> DeadLetters { get; init; } = [];

    public static async Task<LedgerHistory> ReadAsync(LedgerDeployment deployment)
    {
        await using var payments = deployment.OpenPayments();
        await using var accounts = deployment.OpenAccounts();
        return new LedgerHistory
        {
            Transfers = await payments.Transfers.ToListAsync(),
            Cancellations = await payments.Cancellations.ToListAsync(),
            Confirmations = await payments.Confirmations.ToListAsync(),
            Reminders = await payments.Reminders.ToListAsync(),
            Credits = await accounts.Credits.ToListAsync(),
            Accounts = await accounts.Accounts.ToListAsync(),
            DeadLetters =
            [
                .. await ReadDeadLettersAsync("transfers", AccountsService.Name),
                .. await ReadDeadLettersAsync("credits", PaymentsService.Name),
                .. await ReadDeadLettersAsync("reminders", PaymentsService.Name),
            ],
        };

        async Task<IEnumerable<(string, int)>> ReadDeadLettersAsync(string topic, string group) =>
            (await deployment.Replicas[0].AskAsync(new Command.ListDeadLetters(topic, group)))
            .Select(id => (topic, id));
    }
}
