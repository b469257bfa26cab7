using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>Tests when a per-topic time limit lets messages from before a restart be deleted.</summary>
public sealed class TopicRetentionWatermarksTests : StoreTestBase
{
    [Fact]
    public void Message_from_before_a_restart_is_kept_beyond_its_limit_by_the_maximum_error_of_the_stored_clock()
    {
        Open().Dispose();
        using var connection = new SqliteStoreConnection(File, SqliteOpenMode.ReadOnly);
        var (clock, stored) = (new TestClock(), RetentionClock.Read([], end: 100));
        stored.Advance(clock.Now);

        Assert.Equal(0, EndAfterRestart(TimeSpan.FromHours(3) + RetentionClock.MaxAgeError));
        Assert.Equal(100, EndAfterRestart(TimeSpan.FromSeconds(1)));

        long EndAfterRestart(TimeSpan furtherUptime)
        {
            clock.Pass(furtherUptime);
            stored.Advance(clock.Now);
            var watermarks = new TopicRetentionWatermarks(
                connection, TopicRules.Of(new FloodSettings { Topics = ["chat: keep-for = 3h"] }));
            watermarks.Refresh(next: 100);
            watermarks.Update(clock.Now, next: 100, stored);
            return watermarks.EndOf("chat"u8);
        }
    }
}
