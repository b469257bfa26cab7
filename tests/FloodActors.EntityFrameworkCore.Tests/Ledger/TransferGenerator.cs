using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>Concurrent clients that send transfers, and cancel some of their reminders on the other replica.</summary>
/// <param name="payments">The two replicas that accept requests.</param>
/// <param name="lateReminder">The delay of a reminder that is not due before the faults have ended.</param>
/// <param name="clients">The number of clients.</param>
internal sealed class TransferGenerator(IReadOnlyList<Replica> payments, TimeSpan lateReminder, int clients)
{
    private int _lastId;

    public int LastId => Volatile.Read(ref _lastId);

    public TimeSpan LateReminder => lateReminder;

    public Task RunAsync(Random random, CancellationToken finish) =>
        Task.WhenAll([.. Enumerable.Range(0, clients).Select(_ => RunClientAsync(new Random(random.Next()), finish))]);

    private async Task RunClientAsync(Random random, CancellationToken finish)
    {
        while (!finish.IsCancellationRequested)
        {
            await Task.Delay(random.Next(800), CancellationToken.None);
            var transfer = new Transfer(
                Interlocked.Increment(ref _lastId), random.Next(AccountsService.AccountCount), random.Next(1, 1000),
                RemindAfter: OneIn(2) ? lateReminder : TimeSpan.FromMilliseconds(random.Next(10_000)),
                CancelsWhenConfirmed: OneIn(6));
            var (first, commits, cancels, cancellationCommits) = (random.Next(2), !OneIn(8), OneIn(2), !OneIn(8));
            var reply = await Choose(first).TryAskAsync(new Command.Send(transfer, commits));
            // Without a reply, the transfer might commit after its cancellation.
            if (reply is not null && cancels)
                await Choose(1 - first).TryAskAsync(new Command.Cancel(transfer.Id, cancellationCommits));
        }

        bool OneIn(int count) => random.Next(count) == 0;
    }

    private Replica Choose(int preferred) => payments[payments[preferred].IsAvailable ? preferred : 1 - preferred];
}
