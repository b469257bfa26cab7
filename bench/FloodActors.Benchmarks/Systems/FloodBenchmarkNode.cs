using Akka.Actor;

namespace FloodActors.Benchmarks.Systems;

/// <summary>
/// A FloodActors node, used through the public API with default settings plus
/// <see cref="WorkerProcessSettings.Hocon"/>.
/// </summary>
internal class FloodBenchmarkNode : IBenchmarkNode
{
    /// <summary>
    /// The publisher waits for only the last append of each batch of this size, and only after two more batches. The
    /// node's append queue therefore never fills, and the publisher never idles.
    /// </summary>
    private const int AppendsPerGroup = 1024;

    private readonly Queue<Task<AppendResult>> _pendingAppends = new();
    private int _inGroup;

    public FloodBenchmarkNode(WorkerProcessSettings setup, ITestMessageReceiver receiver)
        : this(setup, new FloodCallbacks { OnMessage = message => receiver.OnMessage(message.Body.Span) })
    {
    }

    protected FloodBenchmarkNode(WorkerProcessSettings setup, FloodCallbacks? callbacks)
    {
        System = RemoteActorSystemFactory.Start("remote", setup.Hocon, FloodRemoting.Config());
        Flood = FloodActors.Flood.Start(
            System, callbacks, settings => settings with
            {
                NodeName = $"n{setup.Index}",
                StorePath = setup.Folder.Length > 0 ? Path.Combine(setup.Folder, $"n{setup.Index}.db") : "",
            });
        var address = RemoteActorSystemFactory.AddressOf(System);
        Address = $"{address.Host}:{address.Port}";
    }

    public string Address { get; }

    protected ActorSystem System { get; }

    protected Flood Flood { get; }

    public virtual async Task Join(WorkerProcessSettings setup)
    {
        var links = setup.Contestant.Links(setup.Nodes).ToList();
        foreach (var (_, to) in links.Where(link => link.From == setup.Index))
        {
            if (await Flood.ConnectAsync(setup.Addresses[to]) is ConnectRefused refused)
                throw new InvalidOperationException(refused.Reason);
        }
        await Flood.WhenConnectedAsync(links.Count(link => link.From == setup.Index || link.To == setup.Index));
    }

    public void Publish(byte[] message)
    {
        var append = AppendAsync(message);
        if (append is { IsCompleted: true, Result: Rejected rejected })
            throw new InvalidOperationException(rejected.Rejection.Message);
        if (++_inGroup < AppendsPerGroup) return;
        _inGroup = 0;
        _pendingAppends.Enqueue(append);
        if (_pendingAppends.Count < 3) return;
        if (_pendingAppends.Dequeue().GetAwaiter().GetResult() is not Appended { IsNew: true } and var answer)
            throw new InvalidOperationException($"not appended: {answer}");
    }

    public async Task<Dictionary<string, double>> Counters()
    {
        var stats = await Flood.StatsAsync();
        return CounterInfo.All.ToDictionary(counter => counter.Name, counter => (double)counter.Read(stats));
    }

    public async ValueTask DisposeAsync() => await System.Terminate();

    protected virtual Task<AppendResult> AppendAsync(byte[] message) => Flood.AppendAsync(FloodPayload.Bytes(message));
}
