using Akka.Actor;

namespace FloodActors.Benchmarks.Stores;

/// <summary>
/// A FloodActors node that persists its messages on disk, used as a durable log by the store benchmark.
/// </summary>
internal sealed class FloodDurableLog : IDurableMessageLog
{
    private readonly ActorSystem _system;
    private readonly Flood _flood;
    private readonly FloodTopic<byte[]> _messages;

    /// <param name="folder">The folder for the store file.</param>
    /// <param name="name">The name of the node and of its store file.</param>
    /// <param name="peers">The addresses of the nodes to connect to.</param>
    public FloodDurableLog(string folder, string name, params string[] peers)
    {
        _system = Systems.RemoteActorSystemFactory.Start(
            "remote", $"{AkkaSettings.Quiet}\n{FloodRemoting.Config()}");
        _flood = Flood.Start(_system, configure: settings => settings with
        {
            NodeName = name, StorePath = Path.Combine(folder, $"{name}.db"), Peers = peers,
        });
        _messages = _flood.Topic("messages", FloodCodec.Bytes);
        var address = Systems.RemoteActorSystemFactory.AddressOf(_system);
        Address = $"{address.Host}:{address.Port}";
    }

    public string Address { get; }

    /// <summary>Gives the topic a durable subscription, so that <c>PublishAsync</c> waits for the disk.</summary>
    public Task AwaitMessages() => _flood.Store.SeekAsync("absent", _messages.Name, position: 0);

    public Task Publish(byte[] message) => _messages.PublishAsync(message);

    public async Task Read(string name, Func<ReadOnlyMemory<byte>, bool> onMessage)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var subscription = await _messages.SubscribeAsync(
            Handle, new() { DurableName = name, Start = StartPosition.Oldest });
        await ended.Task;

        Task Handle(MessageContext<byte[]> message)
        {
            if (!ended.Task.IsCompleted && !onMessage(message.Value)) ended.SetResult();
            return Task.CompletedTask;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _flood.LeaveAsync();
        await _system.Terminate();
    }
}
