using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>
/// Every released file format has a sample file and a text dump of its contents, and must remain readable.
/// </summary>
public sealed class StoreFileFormatTests : StoreTestBase
{
    private const string Approve = "FLOOD_APPROVE_FORMAT";

    private static readonly string s_formats = Repository.PathOf("tests/FloodActors.Store.Tests/Formats");

    public static TheoryData<string> Formats => [.. Directory.GetFiles(s_formats, "*.db")
        .Select(file => Path.GetFileNameWithoutExtension(file)).Append($"{StoreSchema.Version}").Distinct()];

    [Theory]
    [MemberData(nameof(Formats))]
    public void Sample_file_of_each_format_opens_with_all_its_contents(string format)
    {
        var stored = Path.Combine(s_formats, format);
        if (format == $"{StoreSchema.Version}" && Environment.GetEnvironmentVariable(Approve) is { Length: > 0 })
            Make(stored);
        Assert.True(
            System.IO.File.Exists($"{stored}.db"),
            $"Format {format} has no sample file. Once the format is final, create one and commit it:\n"
            + $"  {Approve}=1 dotnet test tests/FloodActors.Store.Tests --filter {nameof(StoreFileFormatTests)}");

        System.IO.File.Copy($"{stored}.db", File);
        var expected = System.IO.File.ReadAllText($"{stored}.txt").ReplaceLineEndings("\n");
        using (var disk = SqliteStore.Open(Setup with { ReadOnly = true }))
            Assert.Contains(Text(ReadAll(disk)), expected, StringComparison.Ordinal);
        long next;
        using (var disk = Open())
        {
            var node = disk.Load();
            Assert.Equal(expected, Text(node, ReadAll(disk)));
            next = node.Next;
            Write(disk, new SampleData(1).Message(next));
        }
        using (var disk = Open()) Assert.Equal(next + 1, disk.Load().Next);
    }

    [Fact]
    public void New_files_have_the_tables_of_the_sample_file_unchanged_and_otherwise_only_the_added_ones()
    {
        Open().Dispose();
        Assert.Equal(Tables(Path.Combine(s_formats, $"{StoreSchema.Version}.db")), Tables(File));

        static string Tables(string file)
        {
            using var connection = new SqliteStoreConnection(
                $"{new Uri(file).AbsoluteUri}?immutable=1", SqliteOpenMode.ReadOnly);
            var tables = new StringBuilder();
            using var row = connection.PrepareOnce(
                "SELECT name, ifnull(sql, '') FROM sqlite_schema WHERE name != 'delete_message_numbers' AND tbl_name "
                + $"NOT IN ('{string.Join("','", AddedTablesTests.Names)}') ORDER BY name");
            while (row.Step()) tables.Append(row.Text(0)).Append(": ").AppendLine(row.Text(1));
            return tables.ToString();
        }
    }

    private void Make(string stored)
    {
        var made = new SampleData(2026);
        using (var disk = SqliteStore.Open(Setup with { Path = $"{stored}.new", NodeName = "alice" }))
        {
            disk.Load();
            var early = made.Messages(3, 40, size: 20);
            disk.Write(new WriteBatch
            {
                From = 3, Messages = early, Epoch = new LogEpoch(ulong.MaxValue, 3),
                Keys = [made.Key("prices", "EUR"), made.Key("prices", "日本")],
                KeyWatermarks = new KeyVersionWatermarks(
                    2, 3, 4, 5), Origins = [made.Origin(1), made.Origin(ulong.MaxValue)],
                Checkpoints = [made.Checkpoint(7), made.Checkpoint(ulong.MaxValue)],
                Subscribers =
                [
                    new SubscriptionOffset("billing", null, 7, 1, 638_000_000_000_000_000),
                    new SubscriptionOffset("billing", "orders", 9, 2, 638_000_000_000_000_001),
                ],
            });
            disk.Write(new WriteBatch
            {
                From = 50, Messages = made.Messages(50, 30, size: 20), Epoch = new LogEpoch(11, 43),
            });
        }
        using (var file = new SqliteStoreConnection($"{stored}.new", SqliteOpenMode.ReadWrite))
        {
            // Fill the table of deleted messages' ids, as retention would, so that the sample file covers that table
            // too.
            file.Run("INSERT INTO earlier_ids SELECT 0, ids FROM messages WHERE first = 50");
        }
        System.IO.File.Move($"{stored}.new", $"{stored}.db", overwrite: true);
        System.IO.File.Delete($"{stored}.new-lock");
        System.IO.File.Copy($"{stored}.db", File);
        using (var disk = Open()) System.IO.File.WriteAllText($"{stored}.txt", Text(disk.Load(), ReadAll(disk)));
        System.IO.File.Delete(File);
    }

    private static string Text(IEnumerable<FloodMessage> messages) =>
        string.Concat(messages.Select(message => $"{MessageEqualityAssert.Text(message)}\n"));

    /// <summary>
    /// Formats the store's contents as text. The field labels are those of the committed text dumps, and must not
    /// change when types or members are renamed.
    /// </summary>
    private static string Text(RecoveredState node, IEnumerable<FloodMessage> messages)
    {
        var marks = node.KeyWatermarks;
        var text = new StringBuilder($"{node.Log:x} {node.Node} {node.Next} {node.LastTicks} ");
        text.Append($"KeyMarks {{ Changes = {marks.Changes}, ForgottenUpTo = {marks.EvictedUpTo}, ");
        text.Append($"ForgottenFar = {marks.FarEvictedUpTo}, Highest = {marks.Highest} }}\n");
        text.Append(Text(messages)).Append(Text(node.Recent));
        text.AppendJoin(' ', node.Ids).Append('\n');
        foreach (var (name, change, message) in node.Keys)
            text.Append($"{Convert.ToHexString(name)} {change} {MessageEqualityAssert.Text(message)}\n");
        foreach (var (origin, numbers) in node.Origins)
        {
            text.Append($"{origin}");
            foreach (var (from, to, count) in numbers)
                text.Append($" NumberInterval {{ From = {from}, To = {to}, Came = {count} }}");
            text.Append('\n');
        }

        text.AppendJoin(' ', node.Epochs.Select(epoch => $"LogLife {{ Id = {epoch.Id}, First = {epoch.First} }}"));
        text.Append('\n');
        foreach (var (log, epoch, position) in node.Checkpoints)
            text.Append($"LogPlace {{ Log = {log}, Life = {epoch}, Position = {position} }}\n");
        foreach (var (name, topic, position, keyChange, usedTicks) in node.Subscribers)
        {
            text.Append($"SubscriberPlace {{ Name = {name}, Topic = {topic}, Position = {position}, ");
            text.Append($"KeyChange = {keyChange}, UsedTicks = {usedTicks} }}\n");
        }

        return text.ToString();
    }
}
