using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace FloodActors;

/// <summary>
/// <c>HOST:PORT</c>, as people write addresses in settings and on the command line. The host is a name, an IPv4
/// address, or an IPv6 address in brackets: <c>[::1]:9000</c>.
/// </summary>
/// <param name="Host">The host, without brackets.</param>
/// <param name="Port">The port. In a listen address, 0 lets the operating system choose a free port.</param>
internal readonly record struct HostPort(string Host, int Port)
{
    private const int MaxPort = 65_535;

    /// <summary>Parses an address.</summary>
    /// <param name="text">The text; surrounding white space is ignored.</param>
    /// <param name="leastPort">The minimum port: 0 for listen addresses, 1 for addresses to dial.</param>
    /// <param name="address">The parsed address.</param>
    /// <param name="problem">The error and how to correct it; empty on success.</param>
    public static bool TryParse(
        [NotNullWhen(true)] string? text, int leastPort, out HostPort address, out string problem)
    {
        address = default;
        text = text?.Trim() ?? "";
        var colon = text.LastIndexOf(':');
        var host = colon < 0 ? text : text[..colon];
        var isBracketed = host.StartsWith('[') && host.EndsWith(']');
        problem = (text.Length, colon) switch
        {
            (0, _) => "it is empty; write HOST:PORT",
            _ when text.Contains(',') => "a list is not allowed here; write HOST:PORT",
            (_, < 0) => "the port is missing; write HOST:PORT",
            (_, 0) => "the host is missing; write HOST:PORT",
            _ when !isBracketed && text.StartsWith('[') => "the port is missing; write [IPV6]:PORT",
            _ when !isBracketed && host.Contains(':') => "an IPv6 address must be in brackets; write [IPV6]:PORT",
            _ => "",
        };
        if (problem.Length > 0) return false;

        var port = text.AsSpan(colon + 1);
        if (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || number < leastPort || number > MaxPort)
        {
            problem = $"'{UntrustedTextSanitizer.Escape(port)}' is not a valid port; "
                + $"write HOST:PORT with a port from {leastPort} to {MaxPort}";
            return false;
        }

        if (isBracketed) host = host[1..^1];
        var kind = Uri.CheckHostName(host);
        if (kind == UriHostNameType.Unknown || isBracketed != (kind == UriHostNameType.IPv6))
        {
            problem =
                $"'{UntrustedTextSanitizer.Escape(host)}' is not a valid "
                + $"{(isBracketed ? "IPv6 address" : "host name or IP address")}; write "
                    + $"HOST:PORT";
            return false;
        }

        address = new HostPort(host, number);
        return true;
    }

    /// <summary>Formats the address as <c>HOST:PORT</c>, with an IPv6 address in brackets.</summary>
    public override string ToString() =>
        Host is not null && Host.Contains(':')
            ? string.Create(CultureInfo.InvariantCulture, $"[{Host}]:{Port}")
            : string.Create(CultureInfo.InvariantCulture, $"{Host}:{Port}");
}
