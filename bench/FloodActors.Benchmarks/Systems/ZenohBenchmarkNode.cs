using System.Runtime.InteropServices;

namespace FloodActors.Benchmarks.Systems;

/// <summary>
/// A Zenoh session in peer mode, over TCP on loopback, without scouting or shared memory. A process has at most one.
/// </summary>
internal sealed unsafe class ZenohBenchmarkNode : IBenchmarkNode
{
    private static ITestMessageReceiver? s_receiver;

    private readonly void* _session = ZenohNativeMethods.Allocate();
    private readonly void* _payload = ZenohNativeMethods.Allocate();
    private void* _publisher;

    public ZenohBenchmarkNode(ITestMessageReceiver receiver)
    {
        s_receiver = receiver;
        ZenohNativeMethods.Load();
    }

    public string Address { get; } = $"tcp/127.0.0.1:{FreePortFinder.Free(1)[0]}";

    public Task Join(WorkerProcessSettings setup)
    {
        // Zenoh peers do not forward messages, so each receiver needs a direct connection to each publisher.
        var targets = setup.Addresses.Take(setup.HasOnePublisher ? Math.Min(setup.Index, 1) : setup.Index);
        var config = ZenohNativeMethods.Allocate();
        Check("parse its configuration", ZenohNativeMethods.ParseConfig(config, $$"""
            {
              mode: "peer",
              scouting: { multicast: { enabled: false }, gossip: { enabled: false } },
              transport: { shared_memory: { enabled: false } },
              listen: { endpoints: ["{{Address}}"] },
              connect: { endpoints: [{{string.Join(", ", targets.Select(target => $"\"{target}\""))}}] }
            }
            """));
        Check("open a session", ZenohNativeMethods.Open(_session, config, null));
        var session = ZenohNativeMethods.LoanSession(_session);
        var key = ZenohNativeMethods.Allocate();
        Check("parse the key", ZenohNativeMethods.ParseKey(key, "bench"));

        // By default, Zenoh drops messages under congestion. Blocking makes it lossless, like the other systems.
        ZenohNativeMethods.PublisherOptions options;
        ZenohNativeMethods.SetDefaults(&options);
        options.CongestionControl = ZenohNativeMethods.CongestionControl.Block;
        var publisher = ZenohNativeMethods.Allocate();
        Check("declare a publisher", ZenohNativeMethods.DeclarePublisher(
            session, publisher, ZenohNativeMethods.LoanKey(key), &options));
        _publisher = ZenohNativeMethods.LoanPublisher(publisher);
        if (setup is { HasOnePublisher: true, Index: 0 }) return Task.CompletedTask;

        var callback = ZenohNativeMethods.Allocate();
        var origin = ZenohNativeMethods.Locality.Remote;
        ZenohNativeMethods.CreateCallback(callback, &OnSample, null, null);
        Check("declare a subscriber", ZenohNativeMethods.DeclareSubscriber(
            session, ZenohNativeMethods.LoanKey(key), callback, &origin));
        return Task.CompletedTask;
    }

    public void Publish(byte[] message)
    {
        fixed (byte* data = message)
            Check("copy a message", ZenohNativeMethods.CopyBytes(_payload, data, (nuint)message.Length));
        Check("publish", ZenohNativeMethods.Put(_publisher, _payload, null));
    }

    public ValueTask DisposeAsync()
    {
        if (_publisher is not null) ZenohNativeMethods.DropSession(_session);
        return default;
    }

    /// <summary>
    /// Handles a message from Zenoh. Only the test message's header is copied, because the benchmark reads no more than
    /// the header with any system.
    /// </summary>
    [UnmanagedCallersOnly]
    private static void OnSample(void* sample, void* context)
    {
        var header = stackalloc byte[TestMessage.MinSize];
        var reader = ZenohNativeMethods.ReaderOf(ZenohNativeMethods.PayloadOf(sample));
        s_receiver!.OnMessage(
            new ReadOnlySpan<byte>(header, (int)ZenohNativeMethods.Read(&reader, header, TestMessage.MinSize)));
    }

    private static void Check(string action, sbyte result)
    {
        if (result < 0) throw new InvalidOperationException($"Zenoh failed to {action}, with error {result}.");
    }
}
