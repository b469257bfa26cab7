using System.Text.Json;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

public sealed class JsonValueReaderTests
{
    [Fact]
    public void Fast_paths_return_after_messages_with_an_added_member()
    {
        var reader = ((JsonCodec<Quote>)FloodCodec.Json<Quote>()).Reader;
        for (var upgrade = 0; upgrade < 2; upgrade++)
        {
            for (var i = 0; i < 3; i++) Assert.Equal(new Quote(5), reader.Read("""{"Bid":5,"Added":1}"""u8, out _));

            // Only the slow path scans a message. It serves for a while, so that exceptions stay rare.
            var scanned = Enumerable.Range(0, 5000).Count(_ =>
            {
                Assert.Equal(new Quote(6), reader.Read("""{"Bid":6}"""u8, out var scan));
                return scan.HasExactName;
            });
            Assert.InRange(scanned, 500, 1024);
        }
    }

    [Fact]
    public void Web_options_that_were_made_case_sensitive_read_no_name_in_another_case()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web) { PropertyNameCaseInsensitive = false };
        Assert.Equal(new Tick(null, 0), FloodCodec.Json<Tick>(options).Decode("""{"P":-2.25}"""u8.ToArray()));
    }

    private sealed record Quote(int Bid);
}
