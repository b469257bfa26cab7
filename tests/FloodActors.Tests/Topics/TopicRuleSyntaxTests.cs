using Akka.Configuration;

namespace FloodActors.Tests.Topics;

public sealed class TopicRuleSyntaxTests
{
    [Theory]
    [InlineData("sessions.>", "sessions.a", true), InlineData("sessions.>", "sessions.a.b", true)]
    [InlineData("sessions.>", "sessions", false), InlineData("sessions.>", "sessions.>", true)]
    [InlineData(">", "any", true), InlineData(">", "$flood.votes", false), InlineData("a>", "ab", false)]
    [InlineData("orders, payments", "orders", true), InlineData("orders, payments", "payments", true)]
    [InlineData("orders, payments", "orders, payments", true), InlineData("orders, payments", "orders2", false)]
    [InlineData("sessions.*", "sessions.a.b", true), InlineData("a|b", "a", false)]
    public void Rule_matches_wildcards_and_lists_of_names(string names, string topic, bool matches) =>
        Assert.Equal(matches, TopicRule.Read($"{names}: may-repeat").Matches(topic));

    [Theory]
    [InlineData("")]
    [InlineData("orders: may-repeat", "orders: may-repeat")]
    [InlineData("a, b: keys = 5, may-repeat; c: store = off", "a, b: keys = 5, may-repeat", "c: store = off")]
    [InlineData("urn:a: may-repeat", "urn:a: may-repeat")]
    [InlineData("a:may-repeat,b:store=off c:keys=1", "a:may-repeat", "b:store=off", "c:keys=1")]
    public void Several_topic_rules_are_parsed_from_one_config_string(string text, params string[] rules) =>
        Assert.Equal(rules, Read(text).Topics);

    [Theory]
    [InlineData("keep-for = 12 hours", "keep-for = 12h"), InlineData("KeepFor = 12:00:00", "keep-for = 12h")]
    [InlineData("KEEP_FOR = '1h 30min'", "keep-for = 90m"), InlineData("keep-bytes = 1.5 GB", "keep-bytes = 1500 MB")]
    [InlineData("keep-bytes = 1024 kB", "keep-bytes = 1000 KiB"), InlineData("Store = No", "store = off")]
    [InlineData("may-repeat = true", "may-repeat"), InlineData("MayRepeat", "may-repeat")]
    public void Rule_accepts_the_spellings_of_other_settings(string spelling, string usual)
    {
        var rule = TopicRule.Read(Assert.Single(Read($"urn:1: {spelling}").Topics));
        var expected = TopicRule.Read($"urn:1: {usual}");
        Assert.Equal(
            ("urn:1", expected.KeepFor, expected.KeepBytes, expected.MayRepeat, expected.IsStored),
            (rule.Pattern, rule.KeepFor, rule.KeepBytes, rule.MayRepeat, rule.IsStored));
    }

    [Fact]
    public void Topic_rules_without_a_semicolon_between_them_are_a_configuration_error()
    {
        var error = Assert.Throws<FloodConfigurationException>(() => Read("a: may-repeat, b: store = off"));
        Assert.Contains("semicolons", error.Message, StringComparison.Ordinal);
    }

    private static FloodSettings Read(string topics) => FloodSettingsReader.Read(
        ConfigurationFactory.ParseString($"flood.topics = \"{topics}\"").WithFallback(FloodExtension.DefaultConfig()),
        Flood.DefaultName);
}
