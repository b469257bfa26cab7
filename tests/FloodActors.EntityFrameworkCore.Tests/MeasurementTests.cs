using System.Data.Common;
using System.Diagnostics;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry;
using OpenTelemetry.Trace;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>The relay's own queries stop no row, have a bounded cost, and start no trace.</summary>
public sealed class MeasurementTests : OutboxTest
{
    [Fact]
    public async Task Failed_measurement_is_reported_once_and_stops_no_row()
    {
        var shop = Build();
        shop.Faults.FailingText = "GROUP BY";
        await shop.StartAsync();
        await shop.CommitAsync("note");
        await shop.ExpectAsync("note");
        await Eventually.Holds(() => shop.Faults.Count >= 2, "two measurements have failed");
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "cannot be measured");
        Assert.DoesNotContain("flood.outbox.waiting", shop.ReadGauges());
        shop.Faults.FailingText = null;
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
        Assert.Single(shop.Log.With("cannot count its rows"));
        Assert.Empty(shop.Log.With("cannot relay"));
    }

    [Fact]
    public async Task Measurement_of_a_large_backlog_ends_at_its_limit()
    {
        var shop = Build([$"Peers:0=127.0.0.1:{FreePort.Next()}"]);
        await using (var db = Open())
            await db.Database.ExecuteSqlRawAsync("""
                WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 100001)
                INSERT INTO FloodOutbox SELECT n, '', 0, 0, x'', x'', 0, NULL FROM numbers
                """);
        await shop.StartAsync();
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "has at least 100");
        Assert.Equal(100_000, shop.ReadGauges()["flood.outbox.waiting"]);
    }

    [Fact]
    public async Task Statements_of_the_relay_start_no_trace_and_those_of_the_application_do()
    {
        using var source = new ActivitySource($"database-{Guid.NewGuid():N}");
        var (spans, statements) = (new List<Activity>(), new TracedStatements(source));
        using var tracing = Sdk.CreateTracerProviderBuilder().AddSource(source.Name).AddInMemoryExporter(spans).Build();
        var shop = await Build(configure: services =>
            services.AddDbContext<ShopDb>(options => Use(options).AddInterceptors(statements))).StartAsync();
        await shop.CommitAsync("note");
        await WaitUntilEmptyAsync();
        await shop.DisposeAsync();
        Assert.InRange(statements.Count, 5, int.MaxValue);
        Assert.StartsWith("INSERT INTO \"FloodOutbox\" ", Assert.Single(spans).DisplayName, StringComparison.Ordinal);
    }

    /// <summary>Starts a span for each statement, like the instrumentation of a database driver.</summary>
    private sealed class TracedStatements(ActivitySource source) : DbCommandInterceptor
    {
        private int _count;

        public int Count => _count;

        public override DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result)
        {
            Interlocked.Increment(ref _count);
            using var span = source.StartActivity(result.CommandText, ActivityKind.Client);
            return result;
        }
    }
}
