using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>
/// An unusable store file is rejected with an error message that names it, and neither the file nor its folder changes.
/// </summary>
public sealed partial class BadFileTests : StoreTestBase
{
    private const uint Nobody = 65534;

    [Fact]
    public void File_that_is_not_a_database_is_rejected()
    {
        System.IO.File.WriteAllText(File, string.Concat(Enumerable.Repeat("Dear diary, nothing happened.\n", 100)));
        AssertRejected("is not a database: use another file.");
    }

    [UnixFact]
    public void Named_pipe_is_rejected_without_blocking()
    {
        Assert.Equal(0, MakePipe(File, 0x1B0));
        AssertRejected("is a pipe: specify a file.");
        AssertRejected("is empty: no node has written to it yet.", Setup with { ReadOnly = true });
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("wal")]
    public void Database_of_another_program_is_rejected(string mode)
    {
        Sql($"PRAGMA journal_mode = {mode}; CREATE TABLE invoices (id); INSERT INTO invoices VALUES (1)");
        AssertRejected("is a database of another program: use another file.");
        AssertRejected("is a database of another program: use another file.", Setup with { ReadOnly = true });
    }

    [Fact]
    public void File_of_a_later_release_is_rejected()
    {
        Create();
        Sql("PRAGMA user_version = 7");
        AssertRejected(
            "was written by a later release (format 7; this one reads up to 1): use that release, or use another "
            + "file.");
    }

    [Fact]
    public void File_of_another_node_is_rejected()
    {
        Create(Setup with { NodeName = "alice" });
        AssertRejected(
            "is the store of the node 'alice', and this one is 'bob': set the name back, or use another file.",
            Setup with { NodeName = "bob" });
        // An unnamed node may open the file and leaves the stored name unchanged.
        Create();
        AssertRejected("is the store of the node 'alice'", Setup with { NodeName = "bob" });
        Create(Setup with { NodeName = "alice" });
    }

    [Fact]
    public void File_with_a_different_message_id_mode_is_rejected()
    {
        Create();
        AssertRejected(
            "was written with message-id = content, and this node has sequence: set it back, or use another file.",
            Setup with { IdMode = 0 });
    }

    [Fact]
    public void Folder_path_is_rejected()
    {
        Directory.CreateDirectory(File);
        AssertRejected("is a folder: specify a file in it.");
        AssertRejected("is a folder: specify a file in it.", Setup with { ReadOnly = true });
        var missing = $"{File}s{Path.DirectorySeparatorChar}";
        var refused = Assert.Throws<StoreIOException>(() => SqliteStore.Open(Setup with { Path = missing }));
        Assert.Equal($"{missing} is a folder: specify a file in it.", refused.Message);
        Assert.False(Directory.Exists(missing));
    }

    [UnixFact] // creating links requires a privilege on Windows
    public void Symbolic_link_shares_the_lock_and_WAL_of_its_target()
    {
        var real = Directory.CreateDirectory(Path.Combine(Folder, "real")).FullName;
        System.IO.File.CreateSymbolicLink(File, Path.Combine("real", "flood.db"));
        System.IO.File.CreateSymbolicLink($"{File}2", File);
        using var disk = Open();
        Write(disk, new SampleData(1).Message(0));
        Write(disk, new SampleData(1).Message(1));
        using (var seen = SqliteStore.Open(Setup with { Path = $"{File}2", ReadOnly = true }))
            Assert.Equal(2, ReadAll(seen).Count);
        var refused = Assert.Throws<StoreIOException>(() => SqliteStore.Open(Setup with { Path = $"{File}2" }));
        Assert.Contains("is in use already", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--Flood:Store:Path=", refused.Message, StringComparison.Ordinal);
        Assert.Equal(["flood.db", "flood.db2", "real"], Names(Folder));
        Assert.Contains("flood.db-wal", Names(real));
    }

    [UnixFact, UnsupportedOSPlatform("windows")]
    public void New_file_is_owner_only_and_sidecar_files_follow_later_permission_changes()
    {
        const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using (var disk = Open())
        {
            Write(disk, new SampleData(1).Message(0));
            foreach (var file in Directory.GetFiles(Folder)) Assert.Equal(Own, System.IO.File.GetUnixFileMode(file));
        }
        System.IO.File.SetUnixFileMode(File, Own | UnixFileMode.GroupRead);
        using (var disk = Open())
        {
            Write(disk, new SampleData(1).Message(1));
            foreach (var part in new[] { "", "-wal", "-shm" })
                Assert.Equal(Own | UnixFileMode.GroupRead, System.IO.File.GetUnixFileMode(File + part));
        }
    }

    [Fact]
    public void Read_only_open_rejects_a_missing_or_empty_file()
    {
        AssertRejected("does not exist: check the path.", Setup with { ReadOnly = true });
        System.IO.File.Create(File).Dispose();
        AssertRejected("is empty: no node has written to it yet.", Setup with { ReadOnly = true });
    }

    [Fact]
    public void Missing_folder_is_created()
    {
        // These characters have a meaning in SQLite's URIs. Windows allows no question mark in a name.
        var name = OperatingSystem.IsWindows() ? "of the node#%20" : "of the node?#%20";
        var path = Path.Combine(Folder, "data", name, "flood.db");
        using (var disk = SqliteStore.Open(Setup with { Path = path })) Write(disk, new SampleData(1).Message(0));
        using (var disk = SqliteStore.Open(Setup with { Path = path, ReadOnly = true })) Assert.Single(
            ReadAll(disk));
        Assert.Equal(["flood.db", "flood.db-lock", "flood.db-reserve"], Names(Path.GetDirectoryName(path)!));
    }

    [Fact]
    public void Path_below_a_regular_file_is_rejected()
    {
        var file = Path.Combine(Folder, "data");
        System.IO.File.WriteAllText(file, "x");
        foreach (var path in new[] { Path.Combine(file, "flood.db"), Path.Combine(file, "of", "a", "flood.db") })
        {
            var refused = Assert.Throws<StoreIOException>(() => SqliteStore.Open(Setup with { Path = path }));
            Assert.Equal($"{path} cannot be created, because {file} is a file and not a folder.", refused.Message);
        }
    }

    [UnixFact, UnsupportedOSPlatform("windows")]
    public void File_without_write_permission_opens_only_read_only()
    {
        Create();
        foreach (var file in Directory.GetFiles(Folder))
            System.IO.File.SetUnixFileMode(file, (UnixFileMode)0b100_100_100);
        System.IO.File.SetUnixFileMode(Folder, (UnixFileMode)0b101_101_101);
        try
        {
            // Permissions do not apply to root, so this thread temporarily acts as another user.
            if (Environment.IsPrivilegedProcess) SetFileUser(Nobody);
            AssertRejected(
                "cannot be written: grant this process write access to the file and its folder, or use another "
                + "file.");
            using var disk = SqliteStore.Open(Setup with { ReadOnly = true });
            Assert.Single(ReadAll(disk));
        }
        finally
        {
            if (Environment.IsPrivilegedProcess) SetFileUser(0);
            System.IO.File.SetUnixFileMode(Folder, (UnixFileMode)0b111_101_101);
        }
    }

    [Fact]
    public void Second_writer_in_the_same_process_is_rejected()
    {
        using var disk = Open();
        Write(disk, new SampleData(1).Message(0));
        var refused = Assert.Throws<StoreIOException>(() => Open());
        Assert.StartsWith($"{File} is in use already: ", refused.Message, StringComparison.Ordinal);
        Write(disk, new SampleData(1).Message(1));
        Assert.Equal(2, ReadAll(disk).Count);
    }

    [UnixFact] // Windows does not delete a file that is open.
    public void Second_writer_is_detected_when_file_locks_have_no_effect()
    {
        using var disk = Open();
        Write(disk, new SampleData(1).Message(0));
        System.IO.File.Delete($"{File}-lock");
        using var other = Open();
        Write(other, new SampleData(1).Message(1));
        var refused = Assert.Throws<StoreIOException>(() => Write(disk, new SampleData(2).Message(1)));
        Assert.StartsWith($"{File} is in use already: ", refused.Message, StringComparison.Ordinal);
        Assert.Equal(2, ReadAll(other).Count);
    }

    [Fact]
    public void Open_store_keeps_writing_after_an_external_tool_has_modified_the_database()
    {
        using var disk = Open();
        Write(disk, new SampleData(1).Messages(0, 3));
        Sql("DELETE FROM messages; INSERT INTO subscribers VALUES ('x', '', 1, 1, 1)");
        Write(disk, new SampleData(1).Messages(3, 3));
        Assert.Equal([3, 4, 5], ReadAll(disk).Select(message => (int)message.Position));
    }

    [UnixTheory]
    [InlineData("", false)]
    [InlineData("", true)]
    public void Write_fails_after_the_file_is_moved_or_replaced(string part, bool isReplaced)
    {
        using var disk = Open();
        Write(disk, new SampleData(1).Message(0));
        System.IO.File.Move(File + part, $"{File}.old");
        if (isReplaced) System.IO.File.Copy($"{File}.old", File);
        var refused = Assert.Throws<StoreIOException>(() => Write(disk, new SampleData(1).Message(1)));
        Assert.Equal(
            $"{File} was deleted or replaced while it was in use: start the node again.", refused.Message);
    }

    [ToolFact("sqlite3")]
    [Trait("Tier", "Integration")]
    public async Task Store_keeps_working_after_an_in_process_copy_and_an_external_read()
    {
        using var disk = Open();
        var made = new SampleData(1);
        for (var i = 0; i < 5; i++)
        {
            Write(disk, made.Message(i));
            System.IO.File.Copy(File, $"{File}.copy", overwrite: true); // drops this process's POSIX locks
            using var tool = Process.Start("sqlite3", [File, "SELECT count(*) FROM messages"]);
            await tool.WaitForExitAsync();
        }
        Write(disk, made.Message(5));
        Assert.Equal(6, ReadAll(disk).Count);
        using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
        Assert.Equal(6, reader.Load().Next);
    }

    [Fact]
    public void Full_disk_keeps_existing_messages_and_writes_resume_when_space_returns()
    {
        var made = new SampleData(1);
        var messages = made.Messages(0, 1000, size: 5000);
        using var disk = Open();
        ((SqliteStore)disk).LimitTo(pages: 300);
        var written = 0;
        var refused = Assert.Throws<StoreIOException>(() =>
        {
            for (; written < messages.Length; written += 10) Write(disk, messages[written..(written + 10)]);
        });
        Assert.Equal($"{File} cannot be written because the disk is full: free disk space, or keep fewer messages.",
            refused.Message);
        Assert.Throws<StoreIOException>(() => Write(disk, messages[written..]));
        MessageEqualityAssert.Messages(messages[..written], ReadAll(disk));
        ((SqliteStore)disk).LimitTo(pages: 1 << 20);
        Write(disk, messages[written..]);
        MessageEqualityAssert.Messages(messages, ReadAll(disk));
    }

    [Fact]
    public void First_dead_letter_that_fails_on_a_full_disk_is_written_on_retry()
    {
        var message = new SampleData(1).Message(0, size: 200_000);
        using var disk = Open();
        using (var reader = new SqliteStoreConnection(File, SqliteOpenMode.ReadOnly))
            ((SqliteStore)disk).LimitTo((reader.Run("PRAGMA page_count") ?? 0) + 10);
        var writeBatch = new WriteBatch
        {
            DeadLetters =
                [new("billing", null, DeadLetterKey.Of(message), DeadLetterCause.Failed) { Message = message }],
        };
        Assert.Throws<StoreIOException>(() => disk.Write(writeBatch));
        ((SqliteStore)disk).LimitTo(pages: 1 << 20);
        disk.Write(writeBatch);
        Assert.Single(disk.Load().DeadLetters.Metadata!);
    }

    [Fact]
    public void Full_disk_at_startup_is_reported_as_full()
    {
        // SQLITE_IOERR_SHMSIZE: there is no space for the WAL index.
        var refused = StoreErrorMessages.Of(File, new SqliteException("disk I/O error", 10, 10 | (19 << 8)));
        Assert.Equal($"{File} cannot be written because the disk is full: free disk space, or keep fewer messages.",
            refused!.Message);
    }

    [Fact]
    public void Corrupt_file_is_reported_with_its_path()
    {
        using (var disk = Open()) Write(disk, new SampleData(1).Messages(0, 3000, size: 300));
        var whole = System.IO.File.ReadAllBytes(File);
        var random = new Random(1);
        var refusals = 0;
        for (var i = 0; i < 60; i++)
        {
            var bytes = whole.ToArray();
            // Corrupt between one byte and several pages, but not SQLite's 16-byte magic string.
            var at = random.Next(16, bytes.Length);
            random.NextBytes(bytes.AsSpan(at, Math.Min(bytes.Length - at, i % 3 == 0 ? 1 : random.Next(20_000))));
            if (i % 7 == 0) Array.Resize(ref bytes, random.Next(1, bytes.Length));
            System.IO.File.WriteAllBytes(File, bytes);
            try
            {
                using var disk = Open();
                disk.Load();
                ReadAll(disk);
                Write(disk, new SampleData(1).Message(5000));
            }
            catch (StoreIOException e)
            {
                refusals++;
                Assert.StartsWith(File, e.Message, StringComparison.Ordinal);
                Assert.EndsWith(".", e.Message, StringComparison.Ordinal);
            }
            foreach (var file in Directory.GetFiles(Folder)) System.IO.File.Delete(file);
        }
        Assert.InRange(refusals, 30, 60);
    }

    private static IEnumerable<string?> Names(string folder) =>
        Directory.GetFileSystemEntries(folder).Select(Path.GetFileName).Order(StringComparer.Ordinal);

    private void Create(StoreOpenOptions? setup = null)
    {
        using var disk = SqliteStore.Open(setup ?? Setup);
        Write(disk, new SampleData(1).Message(0));
    }

    private void Sql(string text)
    {
        using var connection = new SqliteConnection($"Data Source={File};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = text;
        command.ExecuteNonQuery();
    }

    private void AssertRejected(string words, StoreOpenOptions? setup = null)
    {
        var before = Contents();
        var refused = Assert.Throws<StoreIOException>(() => SqliteStore.Open(setup ?? Setup));
        Assert.StartsWith($"{File} {words}", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, Contents());
    }

    private Dictionary<string, string> Contents() => Directory.GetFiles(Folder)
        .ToDictionary(file => file, file => new FileInfo(file).Length == 0 ? ""
            : Convert.ToHexString(System.IO.File.ReadAllBytes(file)));

    /// <summary>Sets the user id for this thread's file access.</summary>
    [LibraryImport("libc", EntryPoint = "setfsuid")]
    private static partial int SetFileUser(uint user);

    [LibraryImport("libc", EntryPoint = "mkfifo", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MakePipe(string path, uint mode);
}
