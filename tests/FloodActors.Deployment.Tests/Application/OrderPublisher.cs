using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Publishes numbered orders. No publish may fail while its caller is running.</summary>
/// <param name="runName">The name of the process.</param>
/// <param name="role">The part of the application that publishes.</param>
/// <param name="flow">The flow to publish to; null for the topic of the main handler.</param>
/// <param name="services">The container, for a sending form that needs it.</param>
internal sealed class OrderPublisher(string runName, string role, Flow? flow = null, IServiceProvider? services = null)
{
    private const int LargeHeaderLength = 8_000;

    private static int s_instances;

    private readonly string _name = $"{runName}-{role}{Interlocked.Increment(ref s_instances)}";
    private readonly SendingForm _sender = flow?.Sender ?? SendingForm.Publish;
    private int _number;

    /// <summary>The open gateway, if the flow has one.</summary>
    public GatewayClient? Client { get; init; }

    public async Task PublishAsync(Flood flood, int count)
    {
        for (var index = 0; index < count; index++) await PublishAsync(flood);
    }

    public async Task PublishAsync(Flood flood)
    {
        var (number, beganAt) = (++_number, Stopwatch.GetTimestamp());
        var body = new OrderBody(flow?.Topic ?? Order.Topic, _name, number, Text(number, length: number % 50));
        var headers = _sender.HasHeaders ? HeadersOf(number) : [];
        try
        {
            Report.Publishing(body);
            await _sender.Send(new Outgoing(flood, services, body, headers) { Client = Client }).ConfigureAwait(false);
            Report.Published(body, headers, beganAt);
        }
        catch (Exception e)
        {
            Report.Violation($"A publish of {_name} failed: {e.Message}");
        }
    }

    /// <summary>Varies the headers, so that consecutive messages have equal, different, large and no headers.</summary>
    private Dictionary<string, string> HeadersOf(int number) => (number % 8) switch
    {
        0 => [],
        1 or 2 => new() { ["tenant"] = "acme" },
        3 => new() { ["token"] = $"{number}".PadRight(LargeHeaderLength, 't'), ["source"] = _name },
        _ => new() { ["tenant"] = Text(number, length: 20), ["source"] = _name },
    };

    private static string Text(int number, int length) =>
        $"{number} \"é\\€".PadRight(length, (char)('a' + (number % 26)));
}
