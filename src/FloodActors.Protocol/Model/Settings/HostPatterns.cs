using System.Net;

namespace FloodActors;

/// <summary>Matches hosts against the patterns of <see cref="FloodSettings.MemberHosts"/>.</summary>
internal static class HostPatterns
{
    /// <summary>True if there is no pattern, or if one of them matches the host.</summary>
    public static bool Allow(IReadOnlyList<string> patterns, string host) => patterns.Count == 0 || patterns.Any(
        pattern => IPNetwork.TryParse(pattern, out var network)
            ? IPAddress.TryParse(host, out var address) && network.Contains(address)
            : pattern.StartsWith('*') ? host.EndsWith(pattern[1..], StringComparison.OrdinalIgnoreCase)
            : host.Equals(pattern, StringComparison.OrdinalIgnoreCase));

    /// <exception cref="FloodConfigurationException">The pattern is neither a network, a host nor a domain.</exception>
    public static void Validate(string pattern)
    {
        var host = pattern.StartsWith("*.", StringComparison.Ordinal) ? pattern[2..] : pattern;
        if (IPNetwork.TryParse(pattern, out _) || Uri.CheckHostName(host) != UriHostNameType.Unknown) return;
        throw new FloodConfigurationException(
            $"flood.member-hosts: '{UntrustedTextSanitizer.Escape(pattern)}' is wrong: "
            + "write a network such as 10.0.0.0/16, a domain such as "
                + "*.example.com, or a host without a port.");
    }

    public static bool IsLoopback(string host) => host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>A range such as 10.0.0.1-10.0.0.9 has the syntax of a name, but every domain has a letter.</summary>
    public static bool IsMalformedAddress(string pattern) =>
        Uri.CheckHostName(pattern) == UriHostNameType.Dns && pattern.Contains('.') && !pattern.Any(char.IsLetter);
}
