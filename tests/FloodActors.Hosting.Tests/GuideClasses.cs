using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

// Actors and services that the guides show: see GuideTests.
namespace Guides;

internal sealed class PriceReader : ReceiveActor
{
    private readonly Flood _flood;

    public PriceReader(Flood flood)
    {
        _flood = flood;
        Receive<MessageReceived>(told => Context.GetLogger().Info("{0}", told.Message.AsText()));
        ReceiveAny(_ => { }); // the other events
    }

    protected override void PreStart() => _flood.SubscribeAsync(Self);
}

internal sealed class PricesOnlyValidator : IFloodValidator
{
    public FloodVerdict Check(in FloodCandidate candidate) =>
        candidate.Topic == "prices" ? FloodVerdict.Accept : FloodVerdict.Reject("it is no price");
}

internal sealed class InMemoryTextStore
{
    private readonly ConcurrentQueue<string> _texts = new();

    public Task Save(string text)
    {
        _texts.Enqueue(text);
        return Task.CompletedTask;
    }
}

internal sealed record Order(int Number);

/// <summary>
/// Writes an odd-numbered order only on the second attempt. The first attempt blocks until it is cancelled.
/// </summary>
internal sealed class StallingInvoiceWriter(InvoiceWriteLog folder)
{
    public async Task Write(Order order, CancellationToken cancellation)
    {
        if (folder.Begun.TryAdd(order.Number, this) && order.Number % 2 != 0)
            await Task.Delay(Timeout.Infinite, cancellation);
        folder.Written.Enqueue(order.Number);
    }
}

internal sealed class InvoiceWriteLog
{
    public ConcurrentDictionary<int, StallingInvoiceWriter> Begun { get; } = [];

    public ConcurrentQueue<int> Written { get; } = [];
}

internal sealed class BillingSubscriberService(Flood flood, IServiceScopeFactory scopes) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using var billing = await flood.Topic<Order>("orders").SubscribeAsync(async order =>
        {
            await using var scope = scopes.CreateAsyncScope(); // with a database context of its own, say
            await scope.ServiceProvider.GetRequiredService<StallingInvoiceWriter>().Write(order.Value, stoppingToken);
        }, new() { DurableName = "billing" }, stoppingToken);
        await Task.Delay(Timeout.Infinite, stoppingToken);
    }
}

internal sealed class SettingsLoaderService(Flood flood) : BackgroundService
{
    public List<(string? Key, string Value)> Applied { get; } = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await flood.WhenCaughtUpAsync(stoppingToken);
        foreach (var setting in (await flood.DataAsync()).Latest) Apply(setting);
    }

    private void Apply(FloodMessage setting) => Applied.Add((setting.Key, setting.AsText()));
}

internal sealed class PriceLoggingService(Flood flood, ILogger<PriceLoggingService> logger) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await foreach (var told in flood.EventsAsync(cancellation: stoppingToken))
                if (told is MessageReceived { Message: var message })
                    logger.LogInformation("{Peer} says {Text}", message.From, message.AsText());
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The application stops.
        }
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await flood.AppendAsync("closing time");
        var flushed = await flood.FlushAsync(cancellationToken);
        foreach (var peer in flushed.Peers)
            if (peer.Outcome != FlushOutcome.Taken)
                logger.LogWarning("{Peer} does not have everything: {Outcome}", peer.Peer, peer.Outcome);
        await base.StopAsync(cancellationToken);
    }
}
