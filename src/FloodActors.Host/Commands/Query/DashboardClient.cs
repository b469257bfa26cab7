using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>Queries a node through the HTTP API below its dashboard URL.</summary>
/// <param name="url">The dashboard URL, optionally with a user name and password.</param>
internal sealed class DashboardClient(Uri url)
{
    /// <summary>The environment variable that holds the Authorization header for an application's dashboard.</summary>
    private const string AuthorizationVariable = "FLOOD_AUTHORIZATION";

    public const string NotADashboard = "it is not a node's dashboard URL (see --http or app.MapFlood)";

    private static readonly HttpClient Http = new();

    /// <summary>The timeout for a change, during which the node waits for other nodes to confirm it.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);

    private readonly string _login = Uri.UnescapeDataString(url.UserInfo);

    /// <summary>The URL without its credentials, because error messages include it.</summary>
    public Uri Url { get; } =
        new UriBuilder(url) { UserName = "", Password = "", Path = $"{url.AbsolutePath.TrimEnd('/')}/" }.Uri;

    public static TimeSpan TimeoutOf(string? postedJson) =>
        postedJson is null ? JsonResponseReader.Timeout : ChangeTimeout;

    public static bool IsUrl(string? text, [NotNullWhen(true)] out Uri? url) =>
        Uri.TryCreate(text, UriKind.Absolute, out url) && url.Scheme is "http" or "https";

    /// <exception cref="HostException">The server's response is not that of a node.</exception>
    public async Task<ReadOnlyMemory<byte>> QueryAsync(string route, string? postedJson = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Url, $"api/{route}"));
        if (postedJson is not null)
        {
            request.Method = HttpMethod.Post;
            request.Content = new StringContent(postedJson, Encoding.UTF8, "application/json");
        }
        if (_login.Length > 0)
            request.Headers.Authorization =
                new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(_login)));
        else if (Environment.GetEnvironmentVariable(AuthorizationVariable) is { Length: > 0 } header)
            request.Headers.TryAddWithoutValidation("Authorization", header);
        using var timeout = new CancellationTokenSource(TimeoutOf(postedJson));
        using var answer = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
        // Cookie authentication redirects to a login page, and the client follows redirects.
        if (request.RequestUri is { } last
            && !last.AbsolutePath.EndsWith($"/api/{route.Split('?')[0]}", StringComparison.Ordinal))
            throw HostException.Failed(
                $"{Url} redirects to {last.GetLeftPart(UriPartial.Path)}, which looks like a login page. This program "
                    + "cannot log in with a cookie: run it on the node's machine without a URL, or let the application "
                    + $"accept a token and set {AuthorizationVariable}='Bearer TOKEN' in the environment.");
        if (!answer.IsSuccessStatusCode) return await ReadFailureAsync(answer);
        await using var body = await answer.Content.ReadAsStreamAsync();
        return await JsonResponseReader.ReadAsync(body);
    }

    /// <summary>
    /// Returns the body of an HTTP error response if that body is a command's result, and otherwise throws. The node
    /// also uses an error status when a command such as <c>flood cancel-job</c> has found nothing to change.
    /// </summary>
    private async Task<ReadOnlyMemory<byte>> ReadFailureAsync(HttpResponseMessage answer)
    {
        if (answer.StatusCode == HttpStatusCode.Unauthorized)
            throw HostException.Failed(
                $"{Url} requires a login: use --node {Url.Scheme}://NAME:PASSWORD@{Url.Authority}{Url.AbsolutePath}, "
                + $"or set {AuthorizationVariable}='Bearer TOKEN' in the environment.");
        using var timeout = new CancellationTokenSource(JsonResponseReader.Timeout);
        var body = await answer.Content.ReadAsByteArrayAsync(timeout.Token);
        return AdminJson.TryRead<JobCommandJson>(body)?.Reason is not null
            ? body : throw HostException.Failed(DescribeFailure(answer, body));
    }

    private string DescribeFailure(HttpResponseMessage answer, byte[] bytes)
    {
        var body = Encoding.UTF8.GetString(bytes).Trim();
        if (answer.StatusCode == HttpStatusCode.Forbidden && body.Length == 0)
            return $"{Url} denies this request to this user; HTTP status 403.";
        if (AdminJson.TryRead<ErrorJson>(bytes)?.Reason is { } refusal)
            return $"{Url} refused the request: {TerminalSanitizer.Of(HumanFormat.Truncate(refusal, 300))}";
        var reason = answer.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.MisdirectedRequest
                or HttpStatusCode.BadRequest or HttpStatusCode.Conflict
            ? TerminalSanitizer.Of(HumanFormat.Truncate(body, 300))
            : $"{NotADashboard}; HTTP status {(int)answer.StatusCode}.";
        return $"{Url} does not answer: {reason}";
    }
}
