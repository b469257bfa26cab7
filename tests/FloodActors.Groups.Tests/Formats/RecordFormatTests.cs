using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.Presence;
using FloodActors.Queries;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Pins the JSON records of the <c>$flood.*</c> topics, which nodes of different releases exchange and store. Each
/// golden file has one record per line. Add lines for new properties, and never change an existing line.
/// </summary>
public sealed class RecordFormatTests
{
    private static readonly Dictionary<string, JsonTypeInfo> s_formats = new()
    {
        ["shared"] = GroupMessageJsonContext.Default.GroupMessageDto,
        ["shared-values"] = GroupMessageJsonContext.Default.GroupValueDto,
        ["votes"] = VoteJsonContext.Default.VoteRecord,
        ["nodes"] = AdvertisementJsonContext.Default.NodeAdvertisement,
        ["letters"] = DirectMessageJsonContext.Default.DirectMessage,
        ["retrying-questions"] = RetryingJsonContext.Default.RetryingQuestion,
        ["retrying-answers"] = RetryingJsonContext.Default.RetryingAnswer,
        ["job-questions"] = JobJsonContext.Default.JobQuestion,
        ["job-members"] = JobJsonContext.Default.MemberJobReportArray,
        ["job-status"] = JobJsonContext.Default.JobLookup,
        ["trigger-questions"] = JobJsonContext.Default.TriggerQuestion,
        ["trigger-answers"] = JobJsonContext.Default.TriggerAnswer,
    };

    public static TheoryData<string> Topics => [.. s_formats.Keys];

    [Theory]
    [MemberData(nameof(Topics))]
    public void Golden_records_round_trip_unchanged(string topic)
    {
        var format = s_formats[topic];
        var records = File.ReadAllLines(GoldenFile(topic));

        Assert.NotEmpty(records);
        Assert.All(records, json =>
            Assert.Equal(json, JsonSerializer.Serialize(JsonSerializer.Deserialize(json, format), format)));
    }

    [Theory]
    [MemberData(nameof(Topics))]
    public void Every_serialized_property_has_an_explicit_JSON_name(string topic)
    {
        var properties = PropertiesOf(s_formats[topic]).ToList();

        Assert.NotEmpty(properties);
        Assert.All(properties, property => Assert.True(
            property.AttributeProvider!.IsDefined(typeof(JsonPropertyNameAttribute), inherit: false),
            $"Add [JsonPropertyName] to {property.DeclaringType.Name}.{property.Name}."));
    }

    [Fact]
    public void Attempt_that_exceeds_the_message_size_is_recorded_without_its_error()
    {
        var attempt = new AttemptRecord(new MessageId(21, 3), 2, AttemptState.Failed, crashes: 0);
        var record = new GroupMessageDto("orders/billing", 11, "a", 0, 0) { Attempts = [attempt with { Error = "x" }] };

        var smaller = Assert.Single(GroupMessageCodec.Shrink(record));

        Assert.Equal([attempt], smaller.Attempts);
        Assert.Empty(GroupMessageCodec.Shrink(smaller));
    }

    [Fact]
    public void Outcomes_stay_with_their_messages_when_a_completion_is_regrouped_and_split()
    {
        MessageId[] ids = [new(1, 1), new(2, 1), new(1, 2)], contentIds = [new(9, 9), new(8, 8)];
        var outcomes = new Dictionary<MessageId, MessageOutcome>
        {
            [ids[1]] = new(MessageOutcomeKind.Succeeded, 0), [ids[2]] = new(MessageOutcomeKind.PassedOver),
            [contentIds[1]] = new(MessageOutcomeKind.Cancelled, 86_400_000),
        };
        var record = GroupMessageCodec.Encode(
            new("orders/billing", 11, "a", 0, 0),
            new WorkCompleted(ids) { ContentIds = contentIds, Outcomes = outcomes });
        var parts = GroupMessageCodec.Shrink(record).SelectMany(GroupMessageCodec.Shrink);

        Assert.Equal(outcomes, OutcomesOf(record));
        Assert.Equal(outcomes, parts.SelectMany(OutcomesOf).ToDictionary());

        static IReadOnlyDictionary<MessageId, MessageOutcome> OutcomesOf(GroupMessageDto record) =>
            ((WorkCompleted)GroupMessageCodec.Decode(record)!).Outcomes;
    }

    [Theory, InlineData(7L), InlineData(-7L), InlineData(1L, 1L)]
    public void Completion_with_unknown_or_surplus_outcomes_still_finishes_its_message(params long[] outcomes)
    {
        var record = new GroupMessageDto("g", 11, "a", 0, 0) { Completed = [new(21, [3])], Outcomes = outcomes };

        var done = Assert.IsType<WorkCompleted>(GroupMessageCodec.Decode(record));

        Assert.Equal([new MessageId(21, 3)], done.Ids);
        Assert.Empty(done.Outcomes);
    }

    [Fact]
    public void Direct_message_codec_reproduces_the_golden_records_and_ignores_unknown_properties() =>
        Assert.All(File.ReadAllLines(GoldenFile("letters")), json =>
        {
            var extended = Encoding.UTF8.GetBytes(json.Insert(1, """ "later":{"id":[1]}, """));
            Assert.Equal(json, Encoding.UTF8.GetString(DirectMessage.Codec.Decode(extended).Encode()));
        });

    [Theory]
    [InlineData("-1.5e3", 0)]
    [InlineData("false", 0)]
    [InlineData("\"a \\\"[ü\\u00fc\"", 0)]
    [InlineData("""{ "body": null }""", 0)]
    [InlineData("[],[]", 62)]
    public void Direct_message_codec_agrees_with_the_serializer(string value, int depth)
    {
        var (message, contract) = (RequestWith(value, depth), DirectMessageJsonContext.Default.DirectMessage);

        var bytes = message.Encode();

        Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(message, contract), bytes);
        Assert.Equal(message.Body, JsonSerializer.Deserialize(bytes, contract)!.Body);
        Assert.Equal(bytes, DirectMessage.Codec.Decode(bytes).Encode());
    }

    [Theory]
    [InlineData("1", 64)]
    [InlineData("", 0)]
    [InlineData("NaN", 1)]
    [InlineData("1,\"name\":\"other\"", 0)]
    public void Direct_message_that_its_recipient_could_not_read_is_refused(string value, int depth) =>
        Assert.Throws<InvalidOperationException>(() => RequestWith(value, depth).Encode());

    private static DirectMessage RequestWith(string value, int depth) => new(Guid.Empty, "a", ["b", "c"], "größe\"")
    {
        TimeoutMs = 1, Body = Encoding.UTF8.GetBytes(new string('[', depth) + value + new string(']', depth)),
    };

    private static IEnumerable<JsonPropertyInfo> PropertiesOf(JsonTypeInfo type) => type.ElementType is { } element
        ? PropertiesOf(type.Options.GetTypeInfo(element))
        : type.Properties.Where(property => property.Get is not null)
            .SelectMany(property => PropertiesOf(type.Options.GetTypeInfo(property.PropertyType)).Prepend(property));

    private static string GoldenFile(string topic) => Repository.Beside($"{topic}.jsonl");
}
