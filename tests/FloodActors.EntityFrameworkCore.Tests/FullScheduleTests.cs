using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>The schedule's limit follows the heap, and rows wait while the schedule is full.</summary>
public sealed class FullScheduleTests(ITestOutputHelper output) : OutboxTest
{
    /// <summary>A heap whose schedule is full with one <see cref="Large"/> message.</summary>
    private const long SmallHeapBytes = 4 << 20;

    private static readonly DateTimeOffset Due = new(2000, 1, 31, 0, 0, 0, TimeSpan.Zero);
    private static readonly byte[] Large = new byte[1 << 20];

    private readonly WallClock _clock = new(Due.AddDays(-30));

    [Fact, Trait("Tier", "Integration")]
    public async Task Process_with_a_small_heap_refuses_a_job_and_keeps_running_others()
    {
        var lines = await RunAsync(heapMiB: 128);
        Assert.Contains(lines, line => line.Contains("32 MiB, a quarter of the heap limit", StringComparison.Ordinal));
        Assert.Contains("a job has run", lines);

        // A node keeps the accepted jobs in its store, although they exceed its limit.
        var restarted = await RunAsync(heapMiB: 112);
        Assert.Contains("accepted 0", restarted);
        Assert.Contains(lines.Single(line => line.StartsWith("scheduled ", StringComparison.Ordinal)), restarted);
        Assert.Contains("a job has run", restarted);
    }

    [Fact]
    public async Task Node_keeps_what_a_peer_with_a_larger_heap_has_accepted()
    {
        var small = await Build().StartAsync();
        await small.FitScheduleToHeapAsync(SmallHeapBytes);
        var large = await Build([small.AsPeer]).StartAsync();
        for (var i = 0; i < 4; i++)
            await large.Flood.Topic<byte[]>("files").ScheduleAsync(Large, DateTimeOffset.MaxValue);

        await Eventually.HoldsAsync(
            async () => (await small.Flood.Services.Schedule.ListAsync()).Count == 4, "the messages are replicated");
        await small.WaitForHealthAsync(HealthStatus.Degraded, "refuses new messages at 200000 messages or 1 MiB");
        var error = await Assert.ThrowsAsync<FloodRejectedException>(
            () => small.Flood.Topic<string>("notes").ScheduleAsync("refused", Due));
        Assert.Equal(RejectReason.KeysFull, error.Rejection.Reason);
    }

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public async Task Rows_are_retried_unless_a_later_row_has_cancelled_or_replaced_them(bool keepsRows, bool deploys)
    {
        var shop = await StartAsync(keepsRows);
        await shop.FitScheduleToHeapAsync(SmallHeapBytes);
        // The calls precede the direct one that fills the schedule, and their commits follow it.
        await shop.SaveAsync(async outer =>
        {
            await RemindAsync(outer, "replacement", "b");
            await shop.SaveAsync(async inner =>
            {
                await RemindAsync(inner, "cancelled", "a");
                await RemindAsync(inner, "replaced", "b");
                await RemindAsync(inner, "unchanged", "c");
                await RemindAsync(inner, "cancelled in its batch", "d");
                await inner.CancelScheduledAsync("notes", "d");
                await shop.Flood.Topic<byte[]>("files")
                    .ScheduleAsync(Large, DateTimeOffset.MaxValue, new() { Id = "large" });
            });
            await shop.WaitForHealthAsync(HealthStatus.Degraded, "no room for 3 waiting rows. The schedule is full");
        });
        await shop.SaveAsync(outbox => outbox.CancelScheduledAsync("notes", "a"));
        await Eventually.HoldsAsync(
            async () => (await RowsAsync()).Count(row => row.KeptBy != FloodOutboxMessage.Marker) == 2,
            "only the last rows of b and c remain");

        if (deploys)
        {
            await shop.DisposeAsync();
            shop = await StartAsync(keepsRows);
        }
        else
        {
            await shop.Flood.CancelScheduledAsync("files", "large");
        }

        await shop.WhenIdleAsync();
        _clock.Set(Due);
        await shop.WhenIdleAsync();
        Assert.Equal(["replacement", "unchanged"], shop.Notes.Order());
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Full_schedule_takes_a_replacement_while_other_rows_wait()
    {
        var shop = await StartAsync(keepsRows: false);
        await shop.SaveAsync(async outbox =>
        {
            await RemindAsync(outbox, "replaced", "a");
            await outbox.ScheduleAsync("files", Large, DateTimeOffset.MaxValue);
            await outbox.ScheduleAsync("notes", "waiting", DateTimeOffset.MaxValue);
            await shop.FitScheduleToHeapAsync(SmallHeapBytes);
        });
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "no room for 1 waiting row");

        await shop.SaveAsync(outbox => RemindAsync(outbox, "replacement", "a"));
        await Eventually.HoldsAsync(async () => (await RowsAsync()).Count == 1, "the replacement is relayed");
        _clock.Set(Due);

        await Eventually.Holds(() => shop.Notes.Length > 0, "the reminder is sent");
        Assert.Equal(["replacement"], shop.Notes);
    }

    private static Task<string> RemindAsync(IFloodOutbox outbox, string note, string id) =>
        outbox.ScheduleAsync("notes", note, Due, new() { Id = id });

    private Task<Instance> StartAsync(bool keepsRows) => Build(
        ["Isolated=true"], services => services.AddSingleton<TimeProvider>(_clock), keepsRows: keepsRows).StartAsync();

    private async Task<string[]> RunAsync(int heapMiB)
    {
        string[] arguments = [GetType().Assembly.Location, SmallHeapProgram.Name, Folder, "50000"];
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DOTNET_GCHeapHardLimit"] = $"{heapMiB << 20:X}" },
        };
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var run = await Process.RunAndCaptureTextAsync(start, limit.Token);
        output.WriteLine(run.StandardOutput + run.StandardError);
        Assert.Equal(0, run.ExitStatus.ExitCode);
        return run.StandardOutput.Split(Environment.NewLine);
    }
}
