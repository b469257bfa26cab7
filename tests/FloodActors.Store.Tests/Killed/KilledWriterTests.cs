using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;

namespace FloodActors.Store.Tests;

/// <summary>Repeatedly kills a process while it writes to a store.</summary>
[Trait("Tier", "Integration")]
public sealed class KilledWriterTests : StoreTestBase
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Confirmed_writes_survive_a_kill_and_each_write_is_atomic()
    {
        var random = new Random(1);
        var next = 0L;
        for (var i = 0; i < 4; i++)
        {
            using var writer = Start(seed: i);
            var confirmed = next;
            for (var k = random.Next(1, 100); k > 0; k--) confirmed = await Confirmed(writer);
            writer.Kill();
            // The writer may have confirmed more writes before it died.
            while (await writer.StandardOutput.ReadLineAsync() is { Length: > 0 } line)
                if (long.TryParse(line, CultureInfo.InvariantCulture, out var later)) confirmed = later;
            await writer.WaitForExitAsync();

            var left = HashFiles();
            using (var reader = SqliteStore.Open(new StoreOpenOptions(File) { ReadOnly = true }))
                Assert.InRange(reader.Load().Next, confirmed, long.MaxValue);
            Assert.Equal(left, HashFiles());

            using var disk = SqliteStore.Open(new StoreOpenOptions(File));
            var node = disk.Load();
            Assert.InRange(node.Next, confirmed, long.MaxValue);
            Assert.Equal(node.Next, Assert.Single(node.Keys).Change);
            var query = new LogRangeQuery(next, long.MaxValue);
            MessageEqualityAssert.Messages(
                Enumerable.Range((int)next, (int)(node.Next - next)).Select(at => WriterProgram.MessageAt(at)),
                ReadAll(disk, query));
            next = node.Next;
        }
        Assert.True(next > 0);

        // xUnit needs many seconds to compare nested arrays of this size.
        string[] HashFiles() => [.. new[] { File, $"{File}-wal" }
            .Select(path => Convert.ToHexString(SHA256.HashData(System.IO.File.ReadAllBytes(path))))];
    }

    [Fact]
    public async Task File_is_locked_until_the_writing_process_is_killed()
    {
        using var writer = Start(seed: 1);
        while (await Confirmed(writer) == 0) { }
        var refused = Assert.Throws<StoreIOException>(() => SqliteStore.Open(new StoreOpenOptions(File)));
        Assert.StartsWith($"{File} is in use already: ", refused.Message, StringComparison.Ordinal);
        writer.Kill();
        await writer.WaitForExitAsync();
        using var disk = SqliteStore.Open(new StoreOpenOptions(File));
        Assert.NotEmpty(disk.Load().Recent);
    }

    [Fact]
    public async Task File_is_readable_while_another_process_writes()
    {
        using var writer = Start(seed: 2);
        try
        {
            var confirmed = await Confirmed(writer);
            using var disk = SqliteStore.Open(new StoreOpenOptions(File) { ReadOnly = true });
            for (var i = 0; i < 20; i++)
            {
                Assert.InRange(disk.Load().Next, confirmed, long.MaxValue);
                var messages = ReadAll(disk, new LogRangeQuery(0, confirmed));
                MessageEqualityAssert.Messages(
                    Enumerable.Range(0, (int)confirmed).Select(at => WriterProgram.MessageAt(at)), messages);
                confirmed = await Confirmed(writer);
            }
        }
        finally
        {
            writer.Kill();
            await writer.WaitForExitAsync();
        }
    }

    private Process Start(int seed)
    {
        var start = new ProcessStartInfo("dotnet") { RedirectStandardOutput = true };
        foreach (var argument in new[] { typeof(WriterProgram).Assembly.Location, File, $"{seed}" })
            start.ArgumentList.Add(argument);
        return Process.Start(start)!;
    }

    /// <summary>
    /// Reads the next line of the writer process, which states the log position up to which it has written.
    /// </summary>
    private static async Task<long> Confirmed(Process writer)
    {
        using var limit = new CancellationTokenSource(s_timeout);
        var line = await writer.StandardOutput.ReadLineAsync(limit.Token);
        Assert.NotNull(line);
        return long.Parse(line, CultureInfo.InvariantCulture);
    }
}
