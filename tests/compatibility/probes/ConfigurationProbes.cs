using System.Text;
using FloodActors;
using Microsoft.Extensions.Configuration;

namespace Probes;

/// <summary>The defaults, and the settings that result from a file, an environment variable and arguments.</summary>
internal static class ConfigurationProbes
{
    private const string File = """
        { "Flood": { "Store": { "KeepFor": "90d" }, "MessageId": "sequence", "Label": "blue", "PeerTimeout": "7s",
                     "Topics": ["a: keys = 1", "b: may-repeat"] } }
        """;

    public static async Task RunAsync()
    {
        await using (var host = await ProbeHost.StartAsync(_ => { }))
        {
            foreach (var setting in typeof(FloodSettings).GetProperties().Where(p => p.PropertyType.IsValueType))
                Probe.Print($"default/{setting.Name}", setting.GetValue(host.Flood.Settings));
        }
        await CheckAsync("variable", "PEER_TIMEOUT", "00:00:09", s => s.PeerTimeout);
        await CheckAsync("argument", "PEER_TIMEOUT", "9s", s => s.PeerTimeout, "--Flood:PeerTimeout=11s");
        await CheckAsync("list", "TOPICS", "c:keys=2,d:keys=3", s => s.Topics);
        await CheckAsync("unset", "MAX_PEERS", "", s => s.MaxPeers);
        await CheckAsync("empty-retention", "STORE__KEEP_FOR", "", s => s.StoreKeepFor);
        await CheckAsync("empty-id", "MESSAGE_ID", "", s => s.MessageId);
        await CheckAsync("empty-label", "LABEL", "", s => s.Label);
        await CheckAsync("empty-element", "TOPICS__0", "", s => s.Topics);
        await CheckAsync("empty-peer", "PEERS", "127.0.0.1:1", s => s.Peers, "--Flood:Peers:0=");
        await CheckAsync("quoted-topic", "TOPICS__0", "'sessions.*': keys = 3", s => s.Topics);
        foreach (var option in new[] { "keep-for = 12 hours", "keep-bytes = 100 MB", "may-repeat = true", "MayRepeat" })
            Probe.Run($"rule/{option}", () =>
            {
                new FloodSettings { Topics = [$"a: {option}"] }.Validate();
                return "valid";
            });
    }

    private static async Task CheckAsync(
        string name, string variable, string value, Func<FloodSettings, object> read, params string[] arguments)
    {
        Environment.SetEnvironmentVariable($"{name}_FLOOD__{variable}", value);
        await using var host = await ProbeHost.StartAsync(builder => builder.Configuration
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(File)))
            .AddEnvironmentVariables(prefix: $"{name}_").AddCommandLine(arguments));
        Probe.Print($"configuration/{name}/value", read(host.Flood.Settings));
        Probe.Print($"configuration/{name}/warns", await host.HasWarnedAsync());
    }
}
