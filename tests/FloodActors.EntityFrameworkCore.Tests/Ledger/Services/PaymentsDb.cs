using System.ComponentModel.DataAnnotations.Schema;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

/// <summary>A transfer, and the plan for its reminder.</summary>
/// <param name="Id">The id, which rises with time.</param>
/// <param name="AccountId">The receiving account.</param>
/// <param name="Amount">The amount.</param>
/// <param name="RemindAfter">The delay of the reminder.</param>
/// <param name="CancelsWhenConfirmed">True if the handler of the confirmation cancels the reminder.</param>
internal sealed record Transfer(
    [property: DatabaseGenerated(DatabaseGeneratedOption.None)] int Id, int AccountId, int Amount, TimeSpan RemindAfter,
    bool CancelsWhenConfirmed);

// These rows have generated keys, so that only the inbox prevents a second row for a transfer.
internal sealed record Confirmation(int TransferId, int Id = 0);

internal sealed record Reminder(int TransferId, int Id = 0);

internal sealed record Cancellation(int TransferId, int Id = 0);

internal sealed class PaymentsDb(DbContextOptions<PaymentsDb> options) : DbContext(options)
{
    public DbSet<Transfer> Transfers => Set<Transfer>();

    public DbSet<Confirmation> Confirmations => Set<Confirmation>();

    public DbSet<Reminder> Reminders => Set<Reminder>();

    public DbSet<Cancellation> Cancellations => Set<Cancellation>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
}
