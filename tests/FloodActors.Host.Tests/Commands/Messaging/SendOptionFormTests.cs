using FloodActors.Host.Commands;

namespace FloodActors.Host.Tests.Messaging;

[Collection(ExclusiveCollection.Name)]
public sealed class SendOptionFormTests : LocalApplicationTestBase
{
    [Fact]
    public async Task Header_is_accepted_with_an_equals_sign_and_in_the_form_of_curl()
    {
        (string Argument, string Name, string Value)[] headers =
        [
            ("Authorization: Bearer abc==", "Authorization", "Bearer abc=="),
            ("app:display name=Ann", "app:display name", "Ann"),
            ("Referer:http://shop", "Referer", "http://shop"),
            ("Empty:", "Empty", ""),
            ("urn:tenant=a b", "urn:tenant", "a b"),
            ("note=to: Ann", "note", "to: Ann"),
            ("list= a,b", "list", " a,b"),
        ];

        await Send([.. headers.SelectMany(header => new[] { "--header", header.Argument }), "hello"]);

        var sent = Assert.Single((await Shop.Flood.DataAsync()).Messages);
        Assert.Equal(headers.ToDictionary(header => header.Name, header => header.Value), sent.Headers.ToDictionary());
        Assert.Contains("only once", await InProcessCli.ErrorOf("send", "--header", "a=1", "--header", "a: 2", "hi"));
    }

    [Fact]
    public async Task Send_passes_over_a_listed_peer_that_is_down()
    {
        await Send("--peer", $"127.0.0.1:{FreePort.Next()},{Shop.Address.Split('@')[1]}", "hello");
        Assert.Equal(["hello"], await Shop.Data());
    }

    [Fact]
    public void Search_for_a_listening_peer_fits_in_the_timeout()
    {
        Assert.Equal(0.25, PeerSelector.ConnectTimeOf(4, TimeSpan.FromSeconds(1)).TotalSeconds);
        Assert.Equal(3, PeerSelector.ConnectTimeOf(4, TimeSpan.FromMinutes(1)).TotalSeconds);
        Assert.Equal(3, PeerSelector.ConnectTimeOf(4, timeout: null).TotalSeconds);
    }

    [Fact]
    public async Task Send_joins_through_the_first_peer_of_a_list()
    {
        await Send("--peer", $"{Shop.Address.Split('@')[1]},127.0.0.1:{FreePort.Next()}", "hello");
        Assert.Equal(["hello"], await Shop.Data());
    }
}
