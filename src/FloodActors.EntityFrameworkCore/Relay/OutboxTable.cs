using System.Data.Common;
using System.Diagnostics;
using System.Text;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The relay's access to the database, in a scope of its own.</summary>
/// <remarks>If possible, the statements run on a <see cref="QuietContext"/>.</remarks>
internal sealed class OutboxTable(AsyncServiceScope scope, DbContext application, DbContext? quiet) : IAsyncDisposable
{
    /// <summary>A measurement reads only this many of the oldest rows, so that a large backlog adds no cost.</summary>
    internal const int MaxMeasuredRows = 100_000;

    private readonly DbContext _context = quiet ?? application;

    public DatabaseAddress ConfiguredAddress => DatabaseAddress.Configured(application);

    public DatabaseAddress ConnectedAddress => DatabaseAddress.Connected(application);

    /// <exception cref="FloodConfigurationException">
    /// The application's model lacks the table of <see cref="FloodOutboxState"/>.
    /// </exception>
    public OutboxStateTable State => field ??= new OutboxStateTable(_context);

    /// <summary>
    /// Identifies this instance's hold on the <see cref="OutboxLease"/>, which lets only one flood handle the outbox's
    /// work. If the token is set, updates and deletions of outbox rows have no effect once another instance has
    /// acquired that lease, and throw <see cref="LeaseLostException"/>.
    /// </summary>
    public FencingToken? Token { get; set; }

    private OutboxSql Sql => field ??= new OutboxSql(_context);

    /// <summary>
    /// The outbox rows, for an update or a deletion. If <see cref="Token"/> is set, the result is empty once the lease
    /// is lost. To read rows, use <see cref="ReadAsync"/>, which ensures that only committed rows are returned.
    /// </summary>
    private IQueryable<FloodOutboxMessage> Rows
    {
        get
        {
            var rows = _context.Set<FloodOutboxMessage>().IgnoreQueryFilters();
            if (Token is not { Version: var version }) return rows;
            var state = _context.Set<FloodOutboxState>();
            return rows.Where(_ => state.Any(token => token.Name == FencingToken.RowName && token.Version == version));
        }
    }

    /// <summary>
    /// Starts an activity that is not sampled. A parent-based sampler, which is OpenTelemetry's default, then drops the
    /// spans of the statements, instead of starting a trace for each poll.
    /// </summary>
    public static Activity StartUnsampledActivity()
    {
        var activity = new Activity("FloodActors.Outbox").Start();
        activity.ActivityTraceFlags = ActivityTraceFlags.None;
        return activity;
    }

    /// <summary>Resolves the application's context. The call does not connect to the database.</summary>
    public static async ValueTask<OutboxTable> OpenAsync<TContext>(IServiceProvider root)
        where TContext : DbContext
    {
        var scope = root.CreateAsyncScope();
        try
        {
            var application = scope.ServiceProvider.GetRequiredService<TContext>();
            ThrowIfMissing(application);
            return new OutboxTable(scope, application, QuietContext.TryCreate(scope.ServiceProvider, application));
        }
        catch
        {
            await scope.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public static void ThrowIfMissing(DbContext context)
    {
        if (!context.Database.IsRelational())
            throw new FloodConfigurationException(
                $"The outbox of {context.GetType().Name} needs a relational database. In tests, use an SQLite file.");
        if (context.Model.FindEntityType(typeof(FloodOutboxIdentity)) is null)
            throw new FloodConfigurationException(
                $"The model of {context.GetType().Name} has no outbox. Call modelBuilder.AddFloodOutbox() in "
                + "OnModelCreating, and add a migration.");
    }

    /// <inheritdoc cref="TableSql.ReadAsync"/>
    public Task<T> ReadAsync<T>(Func<IQueryable<FloodOutboxMessage>, Task<T>> query, CancellationToken cancellation) =>
        Sql.ReadAsync(query, cancellation);

    /// <inheritdoc cref="SqlDialect.PrepareForPollsAsync"/>
    public Task PrepareForPollsAsync(CancellationToken cancellation) =>
        SqlDialect.Of(_context).PrepareForPollsAsync(_context, cancellation);

    /// <summary>Returns <see cref="FloodOutboxIdentity.Value"/>, and inserts the row if it is missing.</summary>
    public async Task<long> GetIdentityAsync(CancellationToken cancellation)
    {
        if (await Sql.FindIdentityAsync(cancellation).ConfigureAwait(false) is { } value) return value;
        var identity = Random.Shared.NextInt64();
        try
        {
            await Sql.InsertIdentityAsync(identity, cancellation).ConfigureAwait(false);
            return identity;
        }
        catch (DbException e)
        {
            // Another instance may have inserted the row first.
            if (await Sql.FindIdentityAsync(cancellation).ConfigureAwait(false) is { } other) return other;
            if (!Sql.AddedIdentityProperties.Any()) throw;
            throw new FloodConfigurationException(
                $"The outbox cannot insert the row of {nameof(FloodOutboxIdentity)} with default values for "
                + $"{string.Join(", ", Sql.AddedIdentityProperties.Select(property => property.Name))}. Make these "
                + "properties optional, or insert a row with the Id 1 and a random Value in a migration.",
                e);
        }
    }

    /// <param name="keepsRows">
    /// Whether the outbox has <c>KeepUntilFinished</c>. If so, the count leaves out the published rows that stay in the
    /// table only until their work is finished.
    /// </param>
    /// <param name="cancellation">Cancels the query.</param>
    public async Task<OutboxBacklog> MeasureAsync(bool keepsRows, CancellationToken cancellation)
    {
        var counts = await ReadAsync(
            rows => Backlog(rows).Take(MaxMeasuredRows).GroupBy(_ => 1).Select(all => new
            {
                Total = all.LongCount(),
                WithoutRoom = all.LongCount(row => row.KeptBy >= WaitMark.First),
                Rejected = all.LongCount(row => row.Error != null && row.KeptBy < WaitMark.First),
                Unreplicated = all.LongCount(row => row.Error == null && row.KeptBy != FloodOutboxMessage.NoRelay),
                Oldest = all.Min(
                    row => row.Error == null || row.KeptBy >= WaitMark.First ? row.CreatedAtUnixMs : (long?)null),
            }).SingleOrDefaultAsync(cancellation),
            cancellation).ConfigureAwait(false);
        if (counts is null) return new OutboxBacklog(0, 0, 0, TimeSpan.Zero);
        var ageMs = Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - counts.Oldest ?? 0);
        var first = counts.WithoutRoom == 0
            ? null : await FindWaitingAsync(WaitMark.First, cancellation).ConfigureAwait(false);
        return new OutboxBacklog(
            counts.Total - counts.Rejected, counts.Unreplicated, counts.Rejected, TimeSpan.FromMilliseconds(ageMs))
        {
            WithoutRoom = counts.WithoutRoom, Cause = first?.Error,
        };

        // In the order of the table's index, the database does not scan the rows that KeepUntilFinished keeps.
        IQueryable<FloodOutboxMessage> Backlog(IQueryable<FloodOutboxMessage> rows) => keepsRows
            ? rows.Where(row => row.KeptBy >= FloodOutboxMessage.NoRelay)
                .OrderBy(row => row.KeptBy).ThenBy(row => row.Id)
            : rows.OrderBy(row => row.Id);
    }

    /// <summary>
    /// Returns whether a row exists, and the relay still has to deal with it: the row is new, or its message has been
    /// rejected or has not yet been confirmed as durable.
    /// </summary>
    public Task<bool> IsPendingAsync(long id, CancellationToken cancellation) => ReadAsync(
        rows => rows.AnyAsync(row => row.Id == id && row.KeptBy >= FloodOutboxMessage.NoRelay, cancellation),
        cancellation);

    public Task<bool> HasRowsOfOtherRunsAsync(long relay, CancellationToken cancellation) => ReadAsync(
        rows => rows.AnyAsync(
            row => row.KeptBy > FloodOutboxMessage.NoRelay && row.KeptBy < WaitMark.First && row.KeptBy != relay,
            cancellation),
        cancellation);

    /// <summary>Returns the first row from a <see cref="WaitMark"/> on, without its message, or null.</summary>
    public Task<FloodOutboxMessage?> FindWaitingAsync(long fromMark, CancellationToken cancellation) => ReadAsync(
        rows => rows.Where(row => row.KeptBy >= fromMark).OrderBy(row => row.KeptBy).ThenBy(row => row.Id)
            .Select(row => new FloodOutboxMessage
            {
                Id = row.Id, Topic = row.Topic, KeptBy = row.KeptBy, Error = row.Error,
            }).FirstOrDefaultAsync(cancellation),
        cancellation);

    /// <summary>Returns the rows that have one of these <see cref="WaitMark"/>s, without their bodies.</summary>
    public async Task<List<FloodOutboxMessage>> ReadHeadersAsync(long[] marks, CancellationToken cancellation)
    {
        List<FloodOutboxMessage> found = [];
        foreach (var chunk in marks.Chunk(TableSql.MaxListLength))
            found.AddRange(await ReadAsync(
                rows => rows.Where(row => chunk.Contains(row.KeptBy)).Select(row => new FloodOutboxMessage
                {
                    Id = row.Id, CreatedAtUnixMs = row.CreatedAtUnixMs, Header = row.Header,
                }).ToListAsync(cancellation),
                cancellation).ConfigureAwait(false));
        return found;
    }

    public Task InsertAsync(FloodOutboxMessage row, CancellationToken cancellation) =>
        Sql.InsertAsync(row, cancellation);

    public Task DeleteAsync(IReadOnlyList<FloodOutboxMessage> rows, CancellationToken cancellation) => ChangeAsync(
        Sql.NeedsIndexHint ? Sql.DeleteAsync(rows, Token, cancellation)
            : Matching(rows).ExecuteDeleteAsync(cancellation),
        cancellation);

    /// <summary>Marks rows with a run of the relay, and with the reason for their rejection, if any.</summary>
    public Task KeepAsync(
        IReadOnlyList<FloodOutboxMessage> rows, long relay, string? error, CancellationToken cancellation)
    {
        var text = error is null ? null : ToErrorColumn(error);
        var statement = Sql.NeedsIndexHint ? Sql.KeepAsync(rows, relay, text, Token, cancellation)
            : Matching(rows).ExecuteUpdateAsync(
                set => set.SetProperty(row => row.KeptBy, relay).SetProperty(row => row.Error, text), cancellation);
        return ChangeAsync(statement, cancellation);
    }

    /// <summary>Gives each row its <see cref="WaitMark"/>, and the reason why it waits.</summary>
    public async Task MarkWaitingAsync(
        IReadOnlyList<FloodOutboxMessage> rows, string cause, CancellationToken cancellation)
    {
        var marks = rows.Select(WaitMark.Of).ToList();
        if (marks.TrueForAll(mark => mark == marks[0]))
            await KeepAsync(rows, marks[0], cause, cancellation).ConfigureAwait(false);
        else
            foreach (var chunk in rows.Zip(marks).Chunk(OutboxSql.MaxCases))
                await ChangeAsync(Sql.KeepEachAsync(chunk, ToErrorColumn(cause), Token, cancellation), cancellation)
                    .ConfigureAwait(false);
    }

    /// <summary>
    /// Replaces a row's message. Returns false if the row has changed or gone since it was read. The creation time
    /// advances by a millisecond to show the change, because the bytes of an encrypted column cannot be compared.
    /// </summary>
    public async Task<bool> TryRewriteAsync(
        FloodOutboxMessage read, PayloadKind kind, byte[] header, byte[] body, CancellationToken cancellation)
    {
        var time = read.CreatedAtUnixMs + 1;
        var statement = Rows
            .Where(row => row.Id == read.Id && row.KeptBy == read.KeptBy && row.CreatedAtUnixMs == read.CreatedAtUnixMs)
            .ExecuteUpdateAsync(
                set => set.SetProperty(row => row.Header, header).SetProperty(row => row.Body, body)
                    .SetProperty(row => row.Kind, kind).SetProperty(row => row.CreatedAtUnixMs, time),
                cancellation);
        if (await ChangeAsync(statement, cancellation).ConfigureAwait(false) == 0) return false;
        (read.Kind, read.Header, read.Body, read.CreatedAtUnixMs) = (kind, header, body, time);
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        await using (scope.ConfigureAwait(false))
            if (quiet is not null) await quiet.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Returns as much of an error as fits its column, in ASCII, which every character set can store. Other characters
    /// become <c>\uXXXX</c>, and so does the null character, which PostgreSQL refuses.
    /// </summary>
    private static string ToErrorColumn(string error)
    {
        var text = new StringBuilder();
        foreach (var character in error)
        {
            var part = char.IsAscii(character) && character != '\0' ? $"{character}" : $@"\u{(int)character:X4}";
            if (text.Length + part.Length > FloodOutboxMessage.MaxErrorLength) break;
            text.Append(part);
        }
        return text.ToString();
    }

    /// <summary>Returns the number of rows that a statement has updated or deleted.</summary>
    /// <exception cref="LeaseLostException">It has changed none, and the <see cref="Token"/> is outdated.</exception>
    private async Task<int> ChangeAsync(Task<int> statement, CancellationToken cancellation)
    {
        var count = await statement.ConfigureAwait(false);
        if (count == 0 && Token is not null
            && await FencingToken.ReadAsync(State, cancellation).ConfigureAwait(false) != Token)
            throw new LeaseLostException();
        return count;
    }

    /// <summary>
    /// Selects rows that have been read. Their ids alone could select new rows, because a database that is reset or
    /// restored assigns the ids again.
    /// </summary>
    private IQueryable<FloodOutboxMessage> Matching(IReadOnlyList<FloodOutboxMessage> read)
    {
        long[] ids = [.. read.Select(row => row.Id)], times = [.. read.Select(row => row.CreatedAtUnixMs).Distinct()];
        return Rows.Where(row => ids.Contains(row.Id) && times.Contains(row.CreatedAtUnixMs));
    }
}

/// <summary>The rows of an outbox at one moment, up to <see cref="OutboxTable.MaxMeasuredRows"/>.</summary>
/// <param name="Waiting">The rows that are not rejected.</param>
/// <param name="Unreplicated">The waiting rows whose messages are published, but not confirmed as durable.</param>
/// <param name="Rejected">The rows whose messages the node has rejected, except for lack of room.</param>
/// <param name="Age">The age of the oldest waiting row, or zero.</param>
internal sealed record OutboxBacklog(long Waiting, long Unreplicated, long Rejected, TimeSpan Age)
{
    /// <summary>The waiting rows for which the node has had no room.</summary>
    public long WithoutRoom { get; init; }

    /// <summary>Why one of those rows waits; null if there is none.</summary>
    public string? Cause { get; init; }

    /// <summary>True if the table may have further rows.</summary>
    public bool IsPartial => Waiting + Rejected >= OutboxTable.MaxMeasuredRows;
}
