using System.IO.Compression;
using FloodActors.Jobs;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>
/// Opens the stores and databases that earlier builds have written, and finishes their work. See the README in
/// <c>tests/compatibility/recordings</c>.
/// </summary>
public sealed class RecordingTests(ITestOutputHelper output) : InFolder
{
    private static readonly string s_recordings = Repository.PathOf("tests/compatibility/recordings");

    public static TheoryData<string> Names =>
        [.. Directory.GetFiles(s_recordings, "*.zip").Select(path => Path.GetFileNameWithoutExtension(path))];

    [Theory, MemberData(nameof(Names))]
    public Task Data_of_an_earlier_build_opens_whole_and_its_unfinished_work_runs_once(string name) =>
        CheckAsync(Path.Combine(s_recordings, name));

    /// <summary>With <c>FLOOD_RECORD=NAME</c>, this test adds its recordings to the repository.</summary>
    [Theory, InlineData(""), InlineData("killed-sequence"), InlineData("kept")]
    [Trait("Tier", "Integration")]
    public async Task Data_of_the_current_build_opens_whole_and_its_unfinished_work_runs_once(string variant)
    {
        var (data, recorded) = (Path.Combine(Folder, "data"), Path.Combine(Folder, "current"));
        Directory.CreateDirectory(data);
        string[] command = [typeof(Recorder).Assembly.Location, Recorder.Name, data, .. variant.Split('-')];
        await using var recorder = new ChildProcess(new("dotnet", command), output.WriteLine, output.WriteLine);
        Assert.Equal(!command.Contains("killed"), await recorder.WaitForExitAsync() == 0);

        File.Move(Path.Combine(data, Recorder.ExpectedFile), $"{recorded}.json");
        // The ballast and SQLite's shared memory hold no data.
        string[] omitted = variant == "kept" ? ["shop-1.db*"] : ["*-reserve", "*-shm"];
        foreach (var file in omitted.SelectMany(pattern => Directory.GetFiles(data, pattern))) File.Delete(file);
        await ZipFile.CreateFromDirectoryAsync(data, $"{recorded}.zip");
        await CheckAsync(recorded);

        if (Environment.GetEnvironmentVariable("FLOOD_RECORD") is not { Length: > 0 } name) return;
        foreach (var extension in new[] { ".json", ".zip" })
            File.Copy(recorded + extension, Path.Combine(s_recordings, $"{name}-{variant}".TrimEnd('-') + extension));
    }

    /// <param name="path">The path of the recording's two files, without their extension.</param>
    private async Task CheckAsync(string path)
    {
        var recording = Recording.Read($"{path}.json");
        await ZipFile.ExtractToDirectoryAsync($"{path}.zip", Folder);
        if (recording.HasInbox) await CheckBookingsAsync(recording.Work.Where(work => work.HasReceipt));
        await using var shop = await ReopenedShop.StartAsync(recording, Folder, output);

        await shop.ExpectAsync(WorkState.Unfinished);
        await CheckMessagesAsync(recording, shop.Flood);
        await CheckJobsAsync(recording, shop);
        await CheckRecurringJobsAsync(recording, shop);

        await RetryDeadLettersAsync(recording, shop.Flood);
        await shop.ExpectAsync(WorkState.DeadLettered);

        if (recording.Work.Exists(work => work.State == WorkState.Paused))
        {
            Assert.Equal("mailing", Assert.Single(shop.Flood.GetLocalGroups(), group => group.Pause is not null).Name);
            await shop.Flood.ResumeGroupAsync("mailing");
            await shop.ExpectAsync(WorkState.Paused);
        }

        foreach (var work in recording.Work.Where(work => work.State == WorkState.Postponed))
            await shop.Get<IFloodJobs>().RetryNowAsync(MessageId.FromText(work.Id!)!.Value);
        await shop.ExpectAsync(WorkState.Postponed);

        shop.Clock.SetUtcNow(recording.Later);
        await shop.ExpectAsync(WorkState.Scheduled);

        CheckCalls(recording, [.. shop.Calls]);
        if (recording.HasInbox) await CheckBookingsAsync(recording.Work.Where(work => work.Topic == "payments"));
        if (!recording.HasOutbox) return;
        // An outbox that keeps its rows has one permanent row.
        var (rows, permanent) = (shop.Get<ShopDb>().Set<FloodOutboxMessage>(), recording.KeepsRows ? 1 : 0);
        await Eventually.HoldsAsync(async () => await rows.CountAsync() == permanent, "the finished rows are deleted");
    }

    private static async Task CheckMessagesAsync(Recording recording, Flood flood)
    {
        await CheckAsync<string>("notes");
        await CheckAsync<byte[]>("files");
        await CheckAsync<Shipment>("history");
        await CheckAsync<Price>("offers");
        await using var prices = await flood.MapAsync<Price>("prices");
        Assert.Equal(recording.Prices.OrderBy(price => price.Key), prices.OrderBy(price => price.Key));

        async Task CheckAsync<T>(string topic)
        {
            var stored = await flood.Topic<T>(topic).ReadAsync().ToListAsync();
            Assert.Equal(
                recording.Messages.Where(message => message.Topic == topic)
                    .Select(message => (message.Value, message.Id, TextOf(message.Headers))),
                stored.Select(message => (
                    message.Value is byte[] bytes ? Convert.ToHexString(bytes) : $"{message.Value}", $"{message.Id}",
                    TextOf(message.Message.Headers))));
        }
    }

    private static async Task CheckJobsAsync(Recording recording, ReopenedShop shop)
    {
        foreach (var job in recording.Work.Where(work => work.Topic == "flood-job.export"))
        {
            var expected = job.State switch
            {
                WorkState.Finished or WorkState.Unfinished => JobState.Succeeded,
                WorkState.Cancelled => JobState.Cancelled,
                WorkState.DeadLettered => JobState.DeadLettered,
                WorkState.Postponed => JobState.Retrying,
                _ => JobState.Waiting,
            };
            var status = await shop.Get<IFloodJobs>().GetStatusAsync(MessageId.FromText(job.Id!)!.Value);
            Assert.Equal((job.Name, expected), (job.Name, status.State));
        }
    }

    private static async Task CheckRecurringJobsAsync(Recording recording, ReopenedShop shop)
    {
        if (recording.RecurringJobs.Count == 0 || recording.KeepsRows) return;
        Assert.Equal(
            recording.RecurringJobs
                .Select(job => (job.Name, job.Override, job.DueAt < recording.ReopenedAt ? job.DueAt : default))
                .Order(),
            (await shop.Get<IFloodRecurringJobs>().ListAsync())
                .Select(job => (job.Name, job.Override?.Cron, job.LastRun?.DueAt ?? default)).Order());
    }

    private static async Task RetryDeadLettersAsync(Recording recording, Flood flood)
    {
        foreach (var topic in recording.Work.GroupBy(work => work.Topic))
        {
            var queue = RecordedShop.Groups.TryGetValue(topic.Key, out var group)
                ? flood.GroupDeadLetters(topic.Key, group) : flood.Store.DeadLetters(topic.Key, topic.Key);
            var (expected, letters) =
                (topic.Where(work => work.State == WorkState.DeadLettered).ToList(), await queue.ListAsync());
            Assert.Equal(expected.Select(work => work.Id).Order(), letters.Select(one => $"{one.Message.Id}").Order());
            foreach (var work in expected)
            {
                var letter = letters.Single(one => $"{one.Message.Id}" == work.Id);
                Assert.Contains(Script.ReasonOf(work.Name), letter.Reason, StringComparison.Ordinal);
                Assert.InRange(letter.Since, recording.StartedAt, recording.WhileDown);
                if (work.Failures is { } failures) Assert.Equal(failures, letter.Attempts);
            }
            Assert.Equal(expected.Count, await queue.RetryAsync());
        }
    }

    /// <summary>Checks the ids, the headers, the attempt counts and the order of the handled messages.</summary>
    private static void CheckCalls(Recording recording, List<HandlerCall> calls)
    {
        var handled = calls.Join(recording.Work, call => call.Name, work => work.Name, (call, work) => (call, work));
        foreach (var (call, work) in handled)
        {
            if (work.Id is not null) Assert.Equal(work.Id, $"{call.Message.Id}");
            Assert.Equal((work.Name, TextOf(work.Headers)), (work.Name, TextOf(call.Message.Headers)));
            // An attempt that a stop interrupts does not count, but one that a kill interrupts may.
            if (work is { State: WorkState.Unfinished, Failures: { } failures })
                Assert.InRange(call.Attempt, failures + 1, failures + (recording.IsKilled ? 2 : 1));
        }

        var sequences = recording.Work
            .Where(work => work.State is WorkState.Unfinished or WorkState.Postponed)
            .Where(work => work.OrderingKey is not null || RecordedShop.Subscriptions.Contains(work.Topic))
            .GroupBy(work => (work.Topic, work.OrderingKey), work => work.Name);
        foreach (var names in sequences) Assert.Equal(names, calls.Select(call => call.Name).Where(names.Contains));
    }

    private async Task CheckBookingsAsync(IEnumerable<RecordedWork> payments)
    {
        await using var db = new ShopDb(
            new DbContextOptionsBuilder<ShopDb>().UseSqlite(RecordedShop.DatabaseIn(Folder)).Options);
        var booked = await db.Set<Booking>().Select(booking => booking.Name).ToListAsync();
        Assert.Equal(payments.Select(payment => payment.Name).Order(), booked.Order());
    }

    private static string TextOf(IReadOnlyDictionary<string, string>? headers) =>
        string.Join(' ', headers?.OrderBy(header => header.Key).ToArray() ?? []);
}
