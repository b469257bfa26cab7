using DotNetCore.CAP;
using DotNetCore.CAP.Messages;
using DotNetCore.CAP.Transport;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Outbox;

/// <summary>
/// A minimal CAP transport for one topic. A send waits for JetStream's acknowledgement, and a group is a durable
/// consumer. JetStream deduplicates rows that several replicas retry at once.
/// </summary>
internal sealed class CapJetStreamTransport(string url) : ITransport, IConsumerClientFactory
{
    private readonly NatsJSContext _jetStream = new(new NatsConnection(new NatsOpts { Url = url }));

    public BrokerAddress BrokerAddress => new("JetStream", url);

    public static async Task CreateStreamAsync(string url)
    {
        await using var connection = new NatsConnection(new NatsOpts { Url = url });
        var stream = await new NatsJSContext(connection).CreateStreamAsync(new(Order.Topic, [Order.Topic]));
        await stream.CreateOrUpdateConsumerAsync(new ConsumerConfig(Billing.Group));
    }

    public async Task<OperateResult> SendAsync(TransportMessage message)
    {
        var headers = new NatsHeaders { ["Nats-Msg-Id"] = message.GetId() };
        foreach (var (name, value) in message.Headers) headers[name] = value;
        var ack = await _jetStream.PublishAsync(message.GetName(), message.Body, headers: headers);
        return ack.Error is null ? OperateResult.Success : OperateResult.Failed(new NatsJSApiException(ack.Error));
    }

    public async Task<IConsumerClient> CreateAsync(string groupName, byte groupConcurrent) => new Client(
        await _jetStream.GetConsumerAsync(Order.Topic, Billing.Group), BrokerAddress, groupName, groupConcurrent);

    private sealed class Client(INatsJSConsumer consumer, BrokerAddress address, string group, int concurrency)
        : IConsumerClient
    {
        public BrokerAddress BrokerAddress => address;

        public Func<TransportMessage, object?, Task>? OnMessageCallback { get; set; }

        public Action<LogMessageEventArgs>? OnLogCallback { get; set; }

        public Task SubscribeAsync(IEnumerable<string> topics) => Task.CompletedTask;

        public Task ListeningAsync(TimeSpan timeout, CancellationToken cancellationToken) => Parallel.ForEachAsync(
            consumer.ConsumeAsync<byte[]>(cancellationToken: cancellationToken),
            new ParallelOptions { MaxDegreeOfParallelism = concurrency },
            async (message, _) =>
            {
                var headers = message.Headers!.ToDictionary(header => header.Key, header => (string?)header.Value);
                headers[Headers.Group] = group;
                await OnMessageCallback!(new TransportMessage(headers, message.Data), message);
            });

        public async Task CommitAsync(object? sender) => await ((INatsJSMsg<byte[]>)sender!).AckAsync();

        public async Task RejectAsync(object? sender) => await ((INatsJSMsg<byte[]>)sender!).NakAsync();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
