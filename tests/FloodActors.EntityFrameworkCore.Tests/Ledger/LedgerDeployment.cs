using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>Two replicas of each service in one flood, and a PostgreSQL server with a database for each.</summary>
internal sealed class LedgerDeployment(TemporaryPostgresServer postgres, Replica[] replicas) : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public TemporaryPostgresServer Postgres => postgres;

    public IReadOnlyList<Replica> Replicas => replicas;

    public IReadOnlyList<Replica> Payments { get; } = [.. replicas.Where(one => one.Service == PaymentsService.Name)];

    /// <summary>The replicas through whose proxies all links pass, except the link between the other two.</summary>
    public IReadOnlyList<Replica> Isolable { get; } = replicas[..2];

    public static async Task<LedgerDeployment> CreateAsync(
        string folder, Random random, Action<string> log, bool keepsRows)
    {
        var library = await SkewedClock.BuildLibraryAsync(folder);
        Replica[] replicas =
        [
            .. from service in new[] { PaymentsService.Name, AccountsService.Name }
               from number in Enumerable.Range(1, 2)
               select new Replica(service, number, folder, library, log) { KeepsRows = keepsRows },
        ];
        random.Shuffle(replicas);
        return new LedgerDeployment(await StartPostgresAsync(), replicas);
    }

    public static async Task<TemporaryPostgresServer> StartPostgresAsync()
    {
        var start = TemporaryPostgresServer.Start();
        await AwaitFirstStartAsync(start);
        return await start;
    }

    /// <summary>Marks a failure as one that CI may retry, because there is no history yet that it could hide.</summary>
    public static async Task AwaitFirstStartAsync(Task start)
    {
        if (await Record.ExceptionAsync(() => start) is { } error) Assert.Fail($"Failed to start: {error}");
    }

    /// <summary>Polls more slowly than <see cref="Eventually"/>, which would take CPU time from the replicas.</summary>
    public static Task WaitUntilAsync(Func<Task<bool>> condition, string description) => Eventually.HoldsAsync(
        async () =>
        {
            await Task.Delay(PollInterval);
            return await condition();
        },
        description);

    public async Task StartAsync()
    {
        await using (var payments = OpenPayments()) await payments.Database.EnsureCreatedAsync();
        await using var accounts = OpenAccounts();
        await accounts.Database.EnsureCreatedAsync();
        accounts.AddRange(Enumerable.Range(0, AccountsService.AccountCount).Select(id => new Account(id, Balance: 0)));
        await accounts.SaveChangesAsync();
        await Task.WhenAll(replicas.Select(StartAsync));
    }

    /// <summary>
    /// Each replica dials those before it. The first dials the second, so that it also waits for a peer at its start.
    /// </summary>
    public Task StartAsync(Replica replica) => replica.StartAsync(
        DatabaseOf(replica.Service),
        replica == replicas[0] ? [replicas[1]] : replicas.TakeWhile(other => other != replica));

    public Task StartUnlinkedAsync(Replica replica) => replica.StartAsync(DatabaseOf(replica.Service), peers: []);

    public static Task WaitForLinksAsync(IEnumerable<Replica> some, int count) => Task.WhenAll(some.Select(
        one => WaitUntilAsync(async () => await one.CountLinksAsync() == count, $"{one.Name} has {count} links")));

    public PaymentsDb OpenPayments() => new(OptionsOf<PaymentsDb>(PaymentsService.Name));

    public AccountsDb OpenAccounts() => new(OptionsOf<AccountsDb>(AccountsService.Name));

    public async ValueTask DisposeAsync()
    {
        using var server = postgres;
        foreach (var replica in replicas) await replica.DisposeAsync();
    }

    private string DatabaseOf(string service) => $"{postgres.Connection};Database={service}";

    private DbContextOptions<T> OptionsOf<T>(string service)
        where T : DbContext =>
        (DbContextOptions<T>)new DbContextOptionsBuilder<T>().UseLedgerDatabase(DatabaseOf(service)).Options;
}
