using System.Text.Json;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Deployments;

/// <summary>One way to send a message. <see cref="FormCoverageTests"/> compares them with the public API.</summary>
internal sealed record SendingForm(string Name, Func<Outgoing, Task> Send)
{
    public static readonly SendingForm
        Publish = new("PublishAsync", one => one.Topic.PublishAsync(one.Body)),
        PublishWithHeaders = new("PublishAsync(options)", one => one.Topic.PublishAsync(one.Body, one.Options))
        {
            HasHeaders = true,
        },
        OnDisk = new("AppendAsync(saved)", one => one.Topic.AppendAsync(one.Body, DurabilityLevel.OnDisk).OrThrow())
        {
            NeedsStore = true,
        };

    public static readonly SendingForm[] All =
    [
        Publish,
        PublishWithHeaders,
        new("IFloodPublisher", one => one.Publisher.PublishAsync(one.Body.Topic, one.Body, one.Options))
        {
            HasHeaders = true, NeedsHost = true,
        },
        new("AppendAsync", one => one.Topic.AppendAsync(one.Body).OrThrow()),
        new("AppendAsync(token)", one => one.Topic.AppendAsync(one.Body, CancellationToken.None).OrThrow()),
        new("AppendAsync(options)", one => one.Topic.AppendAsync(one.Body, one.AppendOptions).OrThrow())
        {
            HasHeaders = true,
        },
        OnDisk,
        .. WithoutTopic(
            new("AppendAsync", one => one.Flood.AppendAsync(one.Payload).OrThrow()),
            new("AppendAsync(token)", one => one.Flood.AppendAsync(one.Payload, CancellationToken.None).OrThrow()),
            new("AppendAsync(saved)", one => one.Flood.AppendAsync(one.Payload, DurabilityLevel.OnDisk).OrThrow())
            {
                NeedsStore = true,
            },
            new("AppendAsync(saved, token)",
                one => one.Flood.AppendAsync(one.Payload, DurabilityLevel.OnDisk, default).OrThrow())
            {
                NeedsStore = true,
            }),
    ];

    public bool HasTopic { get; private init; } = true;

    public bool HasHeaders { get; private init; }

    public bool NeedsHost { get; private init; }

    public bool NeedsStore { get; private init; }

    public static SendingForm Through(Gateway gateway) =>
        new(gateway.Name, one => one.Client!.Send(one)) { HasHeaders = gateway.HasHeaders };

    public override string ToString() => Name;

    private static IEnumerable<SendingForm> WithoutTopic(params SendingForm[] forms) =>
        forms.Select(form => form with { Name = $"Flood.{form}", HasTopic = false });
}

/// <summary>A message, in the shapes that the sending methods take.</summary>
internal sealed record Outgoing(
    Flood Flood, IServiceProvider? Services, OrderBody Body, IReadOnlyDictionary<string, string> Headers)
{
    public GatewayClient? Client { get; init; }

    public FloodTopic<OrderBody> Topic => Flood.Topic<OrderBody>(Body.Topic);

    public IFloodPublisher Publisher => Services!.GetRequiredService<IFloodPublisher>();

    public PublishOptions Options => new() { Headers = Headers };

    public AppendOptions AppendOptions => new() { Headers = Headers };

    public string Json => JsonSerializer.Serialize(Body, OrderBody.Json);

    public FloodPayload Payload => FloodPayload.Json(Json);
}
