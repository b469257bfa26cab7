using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;

namespace FloodActors.Host.Tests;

/// <summary>
/// A service on the current library that continuously publishes numbered prices. Most prices are keyed by one of a few
/// symbols and replace the previous value; some have no key.
/// </summary>
internal sealed class PricePublisher : IAsyncDisposable
{
    private const string TopicName = "prices";
    private const int Symbols = 20;

    private readonly ActorSystem _system;
    private readonly Flood _flood;
    private readonly FloodTopic<Price> _prices;
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, int> _latest = [];
    private readonly List<int> _unkeyed = [];
    private readonly Task _writing;

    private PricePublisher(ActorSystem system, Flood flood)
    {
        (_system, _flood) = (system, flood);
        _prices = flood.Topic(TopicName, PriceJson.Default.Price);
        _writing = Task.Run(Write);
    }

    /// <param name="nodes">The HOST:PORT of the nodes to connect to.</param>
    /// <param name="certificate">The certificate shared with the nodes, or null for no TLS.</param>
    public static async Task<PricePublisher> Start(IEnumerable<string> nodes, X509Certificate2? certificate)
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig($$"""
            akka {
              loglevel = ERROR
              stdout-loglevel = OFF
              actor.provider = remote
              remote.dot-netty.tcp {
                hostname = "127.0.0.1"
                port = 0
                enable-ssl = {{(certificate is null ? "off" : "on")}}
              }
            }
            {{TestTimeouts.Hocon}}
            {{MixedBuildNodes.CapacityHocon}}
            {{MixedBuildNodes.Label}}
            # Finish flushes. After a failure, a graceful leave would only wait for a node that has exited.
            flood.leave-timeout = 0s
            """));
        if (certificate is not null)
        {
            setup = setup.And(new DotNettySslSetup(
                certificate, suppressValidation: false, requireMutualAuthentication: true,
                CertificateValidation.PinnedCertificate(certificate.Thumbprint)));
        }
        var system = ActorSystem.Create("flood", setup);
        var flood = Flood.Start(system, configure: s => s with { NodeName = "author" });
        foreach (var node in nodes) Assert.IsType<Connected>(await flood.ConnectAsync(node));
        return new PricePublisher(system, flood);
    }

    /// <summary>Stops publishing and waits until the peers have acknowledged all messages.</summary>
    public async Task Finish()
    {
        await _stop.CancelAsync();
        await _writing;
        await _flood.FlushAsync();
    }

    /// <summary>
    /// Returns true if the node has delivered every unkeyed price once and in order, and has the latest price of each
    /// symbol.
    /// </summary>
    public async ValueTask<bool> IsReplicatedTo(NodeProcess node)
    {
        var unkeyed = node.Of("message").Select(e => e.Json)
            .Where(json => json?.TryGetProperty("topic", out _) == true && !json.Value.TryGetProperty("key", out _))
            .Select(json => RateOf(json!.Value));
        return unkeyed.SequenceEqual(_unkeyed)
            && (await node.Ask("/data", "data")).TryGetProperty("latest", out var latest)
            && latest.GetArrayLength() == _latest.Count
            && latest.EnumerateArray().All(price => _latest[price.GetProperty("key").GetString()!] == RateOf(price));
    }

    public override string ToString() => $"{_latest.Values.Max()} prices";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        // Finish reports a failure to publish. An exception here would replace the failure that ended the test.
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _flood.LeaveAsync();
        await _system.Terminate();
        _stop.Dispose();
    }

    private static int RateOf(JsonElement message) => message.GetProperty("payload").GetProperty("Rate").GetInt32();

    private async Task Write()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        for (var i = 0; !_stop.IsCancellationRequested; i++)
        {
            await timer.WaitForNextTickAsync(CancellationToken.None);
            // One price in every round is published without a key.
            var symbol = $"s{i % (Symbols + 1)}";
            var hasKey = i % (Symbols + 1) < Symbols;
            Assert.IsType<Appended>(await _prices.AppendAsync(new Price(symbol, i), hasKey ? symbol : null));
            if (hasKey) _latest[symbol] = i;
            else _unkeyed.Add(i);
        }
    }
}
