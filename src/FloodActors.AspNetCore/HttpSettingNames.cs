namespace FloodActors.AspNetCore;

/// <summary>
/// The names that error responses and the dashboard give to settings. The CLI reads them from options and HOCON,
/// whereas an application sets them in code or in its configuration.
/// </summary>
/// <param name="BodyBytes">The name of <see cref="FloodPageOptions.BodyBytes"/>.</param>
/// <param name="BodyTimeout">The name of <see cref="FloodPageOptions.BodyTimeout"/>.</param>
/// <param name="MaxFollowers">The name of <see cref="FloodPageOptions.MaxFollowers"/>.</param>
/// <param name="ProxyAdvice">What to change when a proxy makes the dashboard's own requests look cross-site.</param>
/// <param name="Hostname">The setting for the address on which the node listens.</param>
/// <param name="NoMessageSearch">What has turned off <see cref="FloodPageOptions.AllowMessageSearch"/>.</param>
internal sealed record HttpSettingNames(
    string BodyBytes, string BodyTimeout, string MaxFollowers, string ProxyAdvice, string Hostname,
    string NoMessageSearch)
{
    public static HttpSettingNames Cli { get; } = new(
        "flood-http.body-bytes", "flood-http.body-timeout", "flood-http.max-followers",
        "add the site's name to flood-http.public-hosts", "--hostname or akka.remote.dot-netty.tcp.hostname",
        "--http-no-search");

    public static HttpSettingNames MapFlood { get; } = new(
        $"{nameof(FloodPageOptions)}.{nameof(FloodPageOptions.BodyBytes)}",
        $"{nameof(FloodPageOptions)}.{nameof(FloodPageOptions.BodyTimeout)}",
        $"{nameof(FloodPageOptions)}.{nameof(FloodPageOptions.MaxFollowers)}",
        "use HTTPS, or make the proxy forward the Host header (nginx: proxy_set_header Host $http_host;)",
        "Hostname in the configuration of AddFloodNode, or else akka.remote.dot-netty.tcp.hostname,",
        $"{nameof(FloodPageOptions)}.{nameof(FloodPageOptions.AllowMessageSearch)} is false");
}
