using System.Globalization;
using System.Text.Json;

namespace FloodActors.Hosting.Admin;

/// <summary>Selects a dead-letter queue and messages in it.</summary>
/// <param name="Group">The name of a consumer group.</param>
/// <param name="Subscription">The name of a durable subscription.</param>
/// <param name="Topic">The topic; null for a subscription to all messages.</param>
internal sealed record DeadLetterRequest(string? Group, string? Subscription, string? Topic)
{
    public const string Usage = "Send application/json with \"group\" or \"subscription\", the \"topic\", and one "
        + "selection: an \"id\", a list of \"ids\", a \"cause\" or a text to \"find\" or both, or \"all\": true.";

    /// <summary>The maximum number of dead letters in one response.</summary>
    public const int MaxListed = 100;

    public DeadLetterSearch Search { get; private init; } = new() { Limit = MaxListed, MaxSearchedBytes = 64 << 20 };

    /// <summary>Lists a page of a queue. The parameter <c>id</c> selects one message, with its whole payload.</summary>
    public static async Task<DeadLettersJson> ListAsync(Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var request = Parse(query);
        var listing = await request.Search.ListAsync(request.QueueOf(flood), cancellation).ConfigureAwait(false);
        return listing.ToJson(query.PayloadBytes);
    }

    /// <summary>Parses the query string of a request that lists dead letters.</summary>
    /// <exception cref="ArgumentException">The query is invalid. The message is meant for the client.</exception>
    private static DeadLetterRequest Parse(ListQuery query)
    {
        var request = new DeadLetterRequest(query["group"], query["subscription"], query.Topic);
        return request with
        {
            Search = request.Search with
            {
                Ids = query.MessageId is { } id ? [id] : null,
                Find = query["find"],
                Cause = query["cause"] is { } cause ? ParseCause(cause) : null,
                Cursor = query["cursor"],
                IsNewestFirst = query["order"] switch
                {
                    null or "oldest" => false,
                    "newest" => true,
                    _ => throw new ArgumentException("\"order\" must be \"oldest\" or \"newest\"."),
                },
                Limit = query["limit"] is not { } text ? MaxListed
                    : int.TryParse(text, NumberStyles.None, null, out var limit) ? Math.Min(limit, MaxListed)
                    : throw new ArgumentException($"\"limit\" must be a number from 0 to {MaxListed}."),
            },
        };
    }

    /// <summary>
    /// Parses a JSON request body. It must select messages in exactly one way: by id, by search (<c>find</c>,
    /// <c>cause</c> or both), or with <c>all</c>. A forgotten id therefore cannot empty a queue.
    /// </summary>
    /// <exception cref="ArgumentException">The body is invalid. The message is meant for the client.</exception>
    public static DeadLetterRequest Parse(ReadOnlyMemory<byte> body)
    {
        var (request, all) = (new DeadLetterRequest(null, null, null), false);
        try
        {
            using var json = JsonDocument.Parse(body);
            foreach (var field in json.RootElement.EnumerateObject())
            {
                if (field.Value.ValueKind == JsonValueKind.Null) continue;
                if (field.Name == "all") all = field.Value.GetBoolean();
                else request = request.With(field.Name, field.Value);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ArgumentException($"The body is invalid. {Usage}", e);
        }
        bool[] selections = [all, request.Search.Ids is not null, request.Search is not { Find: null, Cause: null }];
        return selections.Count(isGiven => isGiven) == 1 ? request : throw NotOneSelection();
    }

    /// <exception cref="ArgumentException">The request does not name exactly one queue.</exception>
    public DeadLetterQueue QueueOf(Flood flood) => (DeadLetterQueue)(this switch
    {
        { Group: { } group, Subscription: null, Topic: { } topic } => flood.GroupDeadLetters(topic, group),
        { Group: null, Subscription: { } name } => flood.Store.DeadLetters(name, Topic),
        _ => throw new ArgumentException(
            "Name either a \"group\" with its \"topic\", or a \"subscription\" with its \"topic\" if it has one."),
    });

    private DeadLetterRequest With(string field, JsonElement value) => field switch
    {
        "group" => this with { Group = value.GetString() },
        "subscription" => this with { Subscription = value.GetString() },
        "topic" => this with { Topic = value.GetString() },
        "id" or "ids" when Search.Ids is not null => throw NotOneSelection(),
        "id" => this with { Search = Search with { Ids = [ListQuery.ParseId(value.GetString()!)] } },
        "ids" => this with
        {
            Search = Search with
            {
                Ids = [.. value.EnumerateArray().Select(id => ListQuery.ParseId(id.GetString() ?? ""))],
            },
        },
        "cause" => this with { Search = Search with { Cause = ParseCause(value.GetString()!) } },
        // Ignore an empty search text, because it would select every dead letter.
        "find" => value.ValueEquals("") ? this : this with { Search = Search with { Find = value.GetString() } },
        // The CLI and the dashboard of the previous release send this field with "find".
        "strict" when value.ValueKind == JsonValueKind.True => this,
        _ => throw new ArgumentException($"The field \"{TerminalSanitizer.Of(field)}\" is unknown. {Usage}"),
    };

    private static ArgumentException NotOneSelection() => new($"The body needs exactly one selection. {Usage}");

    private static string ParseCause(string text) => DeadLetterGrouping.IsId(text) ? text
        : throw new ArgumentException("\"cause\" must have 16 hexadecimal digits, as listed in \"causes\".");
}
