namespace FloodActors.Store.Tests;

/// <summary>Tests the stored record of the members that still worked when the node left.</summary>
public sealed class DepartureRecordTests : StoreTestBase
{
    [Fact]
    public void Record_survives_restarts_and_other_writes_until_it_is_replaced()
    {
        RemainingWorker[] workers = [new(ulong.MaxValue, "büro-1"), new(7, "")];
        using (var disk = Open())
        {
            Assert.Same(DepartureRecord.None, disk.Load().Departure);
            disk.Write(new WriteBatch { Departure = new DepartureRecord(workers, SharesWork: true) });
            disk.Write(new WriteBatch { Keys = [new SampleData(1).Key("t", "k")] });
        }
        using (var disk = Open())
        {
            var stored = disk.Load().Departure;
            Assert.True(stored.SharesWork);
            Assert.Equal(workers, stored.Workers);
            disk.Write(new WriteBatch { Departure = DepartureRecord.Last });
            Assert.True(disk.Load().Departure.WasLast);
            disk.Write(new WriteBatch { Departure = DepartureRecord.None });
        }
        using (var disk = Open()) Assert.True(disk.Load().Departure is { Workers: [], SharesWork: false });
    }

    [Fact]
    public void Truncated_record_is_reported_as_damage()
    {
        var bytes = DepartureRecordCodec.Encode(new DepartureRecord([new(7, "second")], SharesWork: true));
        Assert.Throws<StoreIOException>(() => DepartureRecordCodec.Decode(bytes[..^1]));
    }
}
