using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace FloodActors.Deployments;

/// <summary>Answers A and AAAA queries (RFC 1035), and repeats each answer for a while, even an empty one.</summary>
internal sealed class CachingDnsServer(Func<string, IPAddress[]> resolve, TimeSpan cacheFor)
{
    private const byte HeaderLength = 12, TypeA = 1, TypeAaaa = 28, NameError = 3;

    private readonly Dictionary<string, (long At, IPAddress[] Addresses)> _cache = [];

    public async Task ServeAsync(UdpClient socket, CancellationToken stopping)
    {
        while (true)
        {
            var query = await socket.ReceiveAsync(stopping).ConfigureAwait(false);
            await socket.SendAsync(Answer(query.Buffer), query.RemoteEndPoint, stopping).ConfigureAwait(false);
        }
    }

    private byte[] Answer(byte[] query)
    {
        List<string> labels = [];
        int end = HeaderLength;
        for (; query[end] > 0; end += query[end] + 1) labels.Add(Encoding.ASCII.GetString(query, end + 1, query[end]));
        var (type, known) = (query[end + 2], Lookup(string.Join('.', labels)));
        var addresses = known.Select(address => address.GetAddressBytes())
            .Where(address => type == (address.Length == 4 ? TypeA : TypeAaaa)).Shuffle().ToList();

        // The flags mark a response of a recursive server. The counts of its four sections follow.
        byte[] flags = [0x81, (byte)(0x80 | (known.Length == 0 ? NameError : 0))];
        byte[] counts = [0, 1, 0, (byte)addresses.Count, 0, 0, 0, 0];
        // A record points to the question's name, and has its type and class, a TTL of zero, and an address.
        var records = addresses.SelectMany<byte[], byte>(
            address => [0xC0, HeaderLength, 0, type, 0, 1, 0, 0, 0, 0, 0, (byte)address.Length, .. address]);
        return [.. query[..2], .. flags, .. counts, .. query[HeaderLength..(end + 5)], .. records];
    }

    /// <summary>Returns a name's addresses, and caches them. Calls must not overlap with queries.</summary>
    public IPAddress[] Lookup(string name)
    {
        if (!_cache.TryGetValue(name, out var cached) || Stopwatch.GetElapsedTime(cached.At) >= cacheFor)
            _cache[name] = cached = (Stopwatch.GetTimestamp(), resolve(name));
        return cached.Addresses;
    }
}
