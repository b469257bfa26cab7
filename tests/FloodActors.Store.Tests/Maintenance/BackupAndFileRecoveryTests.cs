using System.Diagnostics;
using System.Runtime.Versioning;

namespace FloodActors.Store.Tests;

/// <summary>Tests online backups, integrity checks and recovery from file problems.</summary>
public sealed class BackupAndFileRecoveryTests : StoreTestBase
{
    private string Other => Path.Combine(Folder, "backups", "copy.db");

    [Fact]
    public void Backup_is_a_usable_store_with_all_earlier_writes()
    {
        var messages = new SampleData(1).Messages(0, 300);
        using var disk = Open();
        Write(disk, messages);
        disk.CopyTo(Other);
        Write(disk, new SampleData(2).Message(300));
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, System.IO.File.GetUnixFileMode(Other));
        Assert.Equal([Other], Directory.GetFiles(Path.GetDirectoryName(Other)!));
        using var copy = SqliteStore.Open(Setup with { Path = Other });
        MessageEqualityAssert.Messages(messages, ReadAll(copy));
        Assert.Equal(301, Write(copy, new SampleData(2).Message(300)).CountBefore(301));
    }

    [Fact]
    public void Backup_does_not_overwrite_an_existing_file()
    {
        using var disk = Open();
        Directory.CreateDirectory(Path.GetDirectoryName(Other)!);
        System.IO.File.WriteAllText(Other, "mine");
        var refused = Assert.Throws<StoreIOException>(() => disk.CopyTo(Other));
        Assert.Equal(
            $"{Other} cannot be used: it already exists: choose another name, or delete it first.",
            refused.Message);
        Assert.Equal("mine", System.IO.File.ReadAllText(Other));
    }

    [Fact]
    public async Task Backup_and_check_of_a_store_file_run_only_if_their_token_is_not_cancelled()
    {
        Open().Dispose();
        using var file = FloodLogFile.Open(File);
        var cancelled = new CancellationToken(canceled: true);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => file.BackupAsync(Other, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => file.CheckAsync(cancelled));

        // This backup would fail if the cancelled one had written the file.
        await file.BackupAsync(Other, CancellationToken.None);
        using var copy = FloodLogFile.Open(Other);
        Assert.Empty(await copy.CheckAsync(CancellationToken.None));
    }

    [Fact]
    public void Integrity_check_detects_a_corrupt_message()
    {
        using (var disk = Open())
        {
            Write(disk, new SampleData(3).Messages(0, 100, size: 1000));
            Assert.Empty(disk.Check());
        }
        var bytes = System.IO.File.ReadAllBytes(File);
        bytes[bytes.Length / 2] ^= 1;
        System.IO.File.WriteAllBytes(File, bytes);
        using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
        Assert.NotEmpty(reader.Check());
    }

    [UnixFact, UnsupportedOSPlatform("windows")]
    public void Sidecar_files_left_by_a_crash_get_the_permissions_of_the_database()
    {
        Open().Dispose();
        const UnixFileMode user = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        foreach (var part in new[] { "-wal", "-shm" })
        {
            System.IO.File.WriteAllBytes(File + part, []);
            System.IO.File.SetUnixFileMode(File + part, user);
        }
        System.IO.File.SetUnixFileMode(File, user | UnixFileMode.GroupRead);
        using var disk = Open();
        foreach (var part in new[] { "-wal", "-shm" })
            Assert.Equal(user | UnixFileMode.GroupRead, System.IO.File.GetUnixFileMode(File + part));
    }

    [Fact]
    public void Error_advises_a_writable_folder_when_SQLite_cannot_create_the_WAL_index_file()
    {
        System.IO.File.WriteAllBytes($"{File}-wal", []);
        var cannotOpen = new Microsoft.Data.Sqlite.SqliteException("unable to open database file", 14);
        Assert.Contains("its '-wal' to a writable folder", StoreErrorMessages.Of(File, cannotOpen)!.Message);
        System.IO.File.WriteAllBytes($"{File}-shm", []);
        Assert.Contains("check that it exists", StoreErrorMessages.Of(File, cannotOpen)!.Message);
    }

    [MountTheory, Trait("Tier", "Integration")]
    [InlineData("full", "full, refused, made room, takes messages\n")]
    [InlineData("large-wal", "full, made room, takes messages\n")]
    public async Task Restart_with_lower_retention_frees_space_on_a_full_disk(string scenario, string expected)
    {
        var run = await Process.RunAndCaptureTextAsync(
            "unshare", ["-m", "dotnet", typeof(WriterProgram).Assembly.Location, scenario, Folder]);
        Assert.Equal(("", expected), (run.StandardError, run.StandardOutput));
    }
}
