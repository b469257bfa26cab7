using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

/// <summary>Pins the values that databases hold. A later release must still read these texts.</summary>
public sealed class OutboxStateFormatTests
{
    [Fact]
    public void Lease_keeps_its_format() => AssertRoundTrip(
        """{"term":1,"incarnation":18446744073709551615,"instance":"a on b"}""", OutboxStateJson.Default.LeaseHolder);

    [Fact]
    public void Lease_with_a_store_keeps_its_format() => AssertRoundTrip(
        """{"term":1,"incarnation":2,"instance":"a on b","store":3,"place":4}""", OutboxStateJson.Default.LeaseHolder);

    [Fact]
    public void Groups_keep_their_format() => AssertRoundTrip(
        """[{"group":"audit","topic":"orders","since":1}]""", OutboxStateJson.Default.ListRememberedGroup);

    [Fact]
    public void Schedule_keeps_its_format() => AssertRoundTrip(
        """{"cron":"@daily","timeZone":"UTC","last":"2030-01-01T00:00:00+00:00","next":"2030-01-02T00:00:00+00:00","""
        + "\"owedSince\":null,\"registered\":null,\"overriddenAt\":null}",
        OutboxStateJson.Default.JobScheduleDto);

    private static void AssertRoundTrip<T>(string json, JsonTypeInfo<T> type) =>
        Assert.Equal(json, JsonSerializer.Serialize(JsonSerializer.Deserialize(json, type)!, type));
}
