using System.Buffers.Text;
using System.Collections.Specialized;
using System.Globalization;
using System.Text;
using System.Web;

namespace FloodActors.Hosting.Admin;

/// <summary>The parameters of a query. An invalid one throws an <see cref="ArgumentException"/>.</summary>
/// <param name="queryString">The query string of a URL.</param>
internal sealed class ListQuery(string queryString)
{
    public const int DefaultLimit = 50, MaxLimit = 200;

    /// <summary>A list truncates its payloads to this size.</summary>
    public const int MaxPayloadBytes = 4000;

    private readonly NameValueCollection _parameters = HttpUtility.ParseQueryString(queryString);

    public string? Topic => this["topic"];

    public string Find => this["find"] ?? "";

    /// <summary>The parameter <c>id</c> of a list whose rows are messages of the log.</summary>
    public MessageId? MessageId => this["id"] is { } text ? ParseId(text) : null;

    /// <summary>The size beyond which a payload is truncated. A request for one id gets the whole payload.</summary>
    public int PayloadBytes => this["id"] is null ? MaxPayloadBytes : int.MaxValue;

    public int Limit => (Number("limit") ?? DefaultLimit) is var limit and >= 1 and <= MaxLimit
        ? (int)limit : throw new ArgumentException($"\"limit\" must be from 1 to {MaxLimit}.");

    /// <summary>The sort key after which the page starts, or null for the first page.</summary>
    public string? After => this["cursor"] is not { } cursor ? null
        : Base64Url.IsValid(cursor) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(cursor))
        : throw new ArgumentException("\"cursor\" must be the field \"next\" of the previous page.");

    /// <summary>Returns a parameter, or null if it is absent or empty.</summary>
    public string? this[string name] => _parameters[name] is { Length: > 0 } value ? value : null;

    /// <summary>Encodes a sort key. Unlike an offset, it stays valid while rows are added and removed.</summary>
    public static string CursorOf(string key) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(key));

    public static MessageId ParseId(string text) =>
        FloodActors.MessageId.FromText(text) ?? throw new ArgumentException("\"id\" must have 32 hexadecimal digits.");

    public long? Number(string name) => this[name] is not { } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw new ArgumentException($"\"{name}\" must be a non-negative whole number.");

    /// <summary>Returns the requested page of rows in the order of their keys, and the next page's cursor.</summary>
    public ListPage<T> PageOf<T>(IEnumerable<T> rows, Func<T, string> keyOf)
    {
        var after = After;
        var ahead = rows.Where(row => string.CompareOrdinal(keyOf(row), after) > 0)
            .OrderBy(keyOf, StringComparer.Ordinal).Take(Limit + 1);
        return ListPage<T>.Scan(ahead, row => CursorOf(keyOf(row)), Limit);
    }
}
