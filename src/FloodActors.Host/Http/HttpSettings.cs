using Akka.Configuration;
using Akka.Configuration.Hocon;
using FloodActors.AspNetCore;
using FloodActors.Sections;

namespace FloodActors.Host.Http;

/// <summary>The <c>flood-http</c> section. host.conf contains and explains the defaults.</summary>
/// <param name="Page">The resource limits for dashboard and API clients.</param>
/// <param name="MaxConnections">The maximum number of concurrent connections.</param>
/// <param name="PublicHosts">Additional host names that are allowed in the Host header.</param>
internal sealed record HttpSettings(FloodPageOptions Page, int MaxConnections, IReadOnlyList<string> PublicHosts)
{
    /// <summary>The HOST:PORT to listen on, or null to disable HTTP.</summary>
    public string? Listen { get; init; }

    private const string Root = "flood-http";

    private static readonly string[] Keys =
        ["body-bytes", "body-timeout", "listen", "max-connections", "max-followers", "public-hosts"];

    /// <exception cref="HostException">A key is unknown, or its value wrong.</exception>
    public static HttpSettings Read(Config config)
    {
        var section = config.GetConfig(Root);
        foreach (var key in section.Root.GetObject().Items.Keys)
        {
            if (!Keys.Contains(key))
                throw HostException.Usage($"{Root}.{key} is not a setting. Allowed here: {string.Join(", ", Keys)}.");
        }
        return new HttpSettings(
            new FloodPageOptions
            {
                BodyBytes = Value(section, "body-bytes", "a size from 64 KiB to 1 TiB",
                    value => LenientHoconValues.Bytes(value.GetString()), size => size is >= 64 << 10 and <= 1L << 40),
                BodyTimeout = Value(section, "body-timeout", "a duration from 100ms to 1h",
                    value => LenientHoconValues.Duration(value.GetString()),
                    time => time >= TimeSpan.FromMilliseconds(100) && time <= TimeSpan.FromHours(1)),
                MaxFollowers = Value(section, "max-followers", "a whole number from 1 to 1000",
                    value => LenientHoconValues.Whole(value.GetString()), count => count is >= 1 and <= 1000),
            },
            Value(section, "max-connections", "a whole number from 1 to 65535",
                value => LenientHoconValues.Whole(value.GetString()), count => count is >= 1 and <= 65_535),
            Value(section, "public-hosts", "a list of host names without port, such as [\"flood.example.org\"]",
                // Test IsString, not IsArray: for an empty list, all of Akka's type tests return false.
                value =>
                    value.IsString() ? LenientHoconValues.SplitList(value.GetString()) : [.. value.GetStringList()],
                hosts => hosts.All(host => Uri.CheckHostName(host) != UriHostNameType.Unknown)))
        {
            Listen = Value(section, "listen", "HOST:PORT, such as 127.0.0.1:8080, or off",
                value => LenientHoconValues.Plain(value.GetString()),
                text => text is "off" or "" || HostPort.TryParse(text, 0, out _, out _)) is var at and not ("off" or "")
                ? at : null,
        };
    }

    private static T Value<T>(
        Config section, string key, string expected, Func<HoconValue, T> read, Predicate<T> isAllowed)
    {
        var value = section.GetValue(key);
        try
        {
            if (read(value) is var result && isAllowed(result)) return result;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw Wrong(e);
        }
        throw Wrong(null);

        HostException Wrong(Exception? e) =>
            HostException.Usage(
                HoconSection.Quote($"{Root}.{key}", value.IsObject() ? value : $"{value}".Trim(' ', '"'))
                    + $" is wrong: it must be {expected}.",
                e);
    }
}
