using System.Text;
using FloodActors.Host.Configuration;

namespace FloodActors.Host.Tests.Configuration;

/// <summary>Tests configuration files as saved by editors, word processors and legacy systems.</summary>
public sealed class ConfigFileFormatTests
{
    private const string Text = "# Größe\nflood {\n  node-name = \"Zoë\"\n  capacity = 7\n}\n";

    [Theory]
    [InlineData("utf-8", true), InlineData("utf-16", true), InlineData("utf-16BE", true), InlineData("utf-32", true)]
    [InlineData("utf-8", false)]
    public void UTF8_and_encodings_with_a_mark_are_read_with_any_line_ending(string encoding, bool hasMark)
    {
        var written = Encoding.GetEncoding(encoding);
        foreach (var end in (string[])["\n", "\r\n", "\r"])
        {
            var text = written.GetBytes(Text.Replace("\n", end));
            AssertReadable(hasMark ? [.. written.GetPreamble(), .. text] : text);
        }
    }

    [Theory, InlineData("utf-16"), InlineData("utf-16BE")]
    public void UTF16_file_without_a_mark_is_rejected_with_the_cause(string encoding) => Assert.Contains(
        "UTF-16 without a byte-order mark",
        Assert.Throws<HostException>(() => Read(Encoding.GetEncoding(encoding).GetBytes(Text))).Message);

    [Fact]
    public void Latin1_file_is_rejected_with_the_line_number()
    {
        var bytes = Encoding.Latin1.GetBytes(Text.Replace("# Größe", "#"));
        var refused = Assert.Throws<HostException>(() => Read(bytes));
        Assert.Contains("is not UTF-8", refused.Message, StringComparison.Ordinal);
        Assert.Contains("(line 3)", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(""), InlineData("flood {\n  capac")]
    public void File_filled_with_zero_bytes_is_rejected(string begun) => Assert.Contains(
        "has null bytes, possibly",
        Assert.Throws<HostException>(() => Read([.. Encoding.UTF8.GetBytes(begun), .. new byte[300]])).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("“Zoë”"), InlineData("„Zoë“"), InlineData("‘Zoë’")]
    [InlineData("'Zoë'"), InlineData("«Zoë»")]
    [InlineData("\u00A0\"Zoë\"\u00A0")]
    public void Typographic_quotes_and_Unicode_spaces_are_not_part_of_the_value(string name) =>
        AssertReadable(Encoding.UTF8.GetBytes(Text.Replace("\"Zoë\"", name)));

    [Theory]
    [InlineData("flood.peers = [“a:1”, 'b:2']", "a:1 b:2")]
    [InlineData("flood.peers = [ “a:1” # “c:3”\n “b:2” ]", "a:1 b:2")]
    [InlineData("“flood”.peers = [\"“a”\", \"it's\"]", "“a” it's")]
    public void Quotes_are_normalized_only_when_they_enclose_a_whole_value_or_key(string hocon, string peers) =>
        Assert.Equal(
        peers, string.Join(' ', ConfigFileReader.Parse(hocon, "x.conf", _ => null).GetStringList("flood.peers")));

    [Theory]
    [InlineData("flood.peers = a:1", "a:1")]
    [InlineData("flood.peers = [a:1, b:2]", "a:1 b:2")]
    [InlineData("flood { peers = [\n a:1\n akka.tcp://flood@b:2 ] }", "a:1 akka.tcp://flood@b:2")]
    [InlineData("flood { peers =\n [a:1], node-name = b:2 }", "a:1")]
    public void Host_and_port_values_are_accepted_without_quotes(string hocon, string peers)
    {
        var value = Parse(hocon).GetValue("flood.peers");
        Assert.Equal(peers, value.IsString() ? value.GetString() : string.Join(' ', value.GetStringList()));
    }

    [Theory]
    [InlineData("flood {\n node-name =\n capacity = 7\n}"), InlineData("flood { node-name = # none\n\n capacity: 7 }")]
    [InlineData("flood { capacity =\n 7\n node-name = }")]
    public void Empty_value_does_not_consume_the_next_line(string hocon) => Assert.Equal(
        ("", 7), (Parse(hocon).GetString("flood.node-name"), Parse(hocon).GetInt("flood.capacity")));

    [Theory]
    [InlineData("flood:\n  capacity: 7", "flood must be a section, flood { ... }")]
    [InlineData("flood { capacity = 7 node-name = x }", "line 1: '=' is inside the value of flood.capacity")]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl = maybe", "it must be on or off")]
    public void Text_that_HOCON_would_misread_is_rejected_with_a_hint(string hocon, string expected) =>
        Assert.Contains(expected, Assert.Throws<HostException>(() => Parse(hocon)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("remote.dot-netty.tcp.enable-ssl", "Yes", "on"), InlineData("actor.provider", "Cluster", "cluster")]
    [InlineData("remote.retry-gate-closed-for", "5 sec", "5000ms")]
    [InlineData("remote.retry-gate-closed-for", "00:00:05", "5000ms")]
    [InlineData("remote.dot-netty.tcp.maximum-frame-size", "128000b", "128000b")]
    public void Akka_settings_accept_the_same_lenient_syntax_as_flood_settings(
        string key, string written, string read) =>
        Assert.Equal(read, Parse($"akka.{key} = {written}").GetString($"akka.{key}"));

    [Theory]
    [InlineData("loglevl = INFO", "akka.loglevl is not a known setting. Did you mean loglevel?")]
    [InlineData("remote.dot-netty.tcp.hostnme = x", "Did you mean hostname?")]
    [InlineData("remote.dot-netty.tcp.flood.sockets = off", null)]
    [InlineData("actor.serializers.jsn = x", null)]
    public void Misspelt_Akka_key_produces_a_warning_with_a_suggestion(string setting, string? expected)
    {
        AkkaSectionNormalizer.Normalize(
            Akka.Configuration.ConfigurationFactory.ParseString($"akka.{setting}"), out var unread);
        Assert.Equal(expected is null, unread.Count == 0);
        if (expected is not null) Assert.Contains(expected, unread[0], StringComparison.Ordinal);
    }

    private static Akka.Configuration.Config Parse(string hocon) =>
        ConfigFileReader.Parse(hocon, "x.conf", _ => null);

    private static void AssertReadable(byte[] file)
    {
        var config = Read(file);
        Assert.Equal(("Zoë", 7), (config.GetString("flood.node-name"), config.GetInt("flood.capacity")));
    }

    private static Akka.Configuration.Config Read(byte[] bytes)
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllBytes(path, bytes);
            return ConfigFileReader.Read(path);
        }
        finally
        {
            File.Delete(path);
        }
    }
}
