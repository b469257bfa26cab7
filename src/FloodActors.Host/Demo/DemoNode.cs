using System.Globalization;

namespace FloodActors.Host.Demo;

/// <summary>
/// A child process of the demo. The child reads commands from standard input, replies on standard output, and tracks
/// received messages by number. It exits when its input closes, so it never outlives the parent.
/// </summary>
internal sealed class DemoNode
{
    public const string Verb = "demo-node";

    /// <summary>The maximum number of appends in flight.</summary>
    private const int MaxAppendsInFlight = 512;

    private readonly object _gate = new();
    private readonly System.Collections.BitArray _seen;
    private readonly int _messages;
    private int _messageCount;
    private int _lastReported = -1;
    private long _fromPeers;
    private long _repeated;

    private DemoNode(int messages)
    {
        _messages = messages;
        _seen = new System.Collections.BitArray(messages);
    }

    public static async Task<int> Run(int index, int nodes, int messages, int size)
    {
        var self = new DemoNode(messages);
        var node = await NodeActorSystem.Start(
            // The demo reports problems itself, and a slow start should not produce warnings.
            new NodeOptions { Hocon = "akka.loglevel = ERROR" }.ToConfig(),
            new FloodCallbacks { OnChange = self.Count },
            // Apply backpressure instead of letting a slow peer miss messages. The parent process paces publishing, so
            // that the backlog stays below MaxLag.
            settings => settings with { NodeName = $"node-{index + 1}", MaxLag = DemoBacklogLimit.MaxLagBytes,
                OnLag = LagPolicy.Wait });
        self.Reply($"listening {node.Address}");
        using var progress = new Timer(_ => self.ReportProgress(), null, TimeSpan.FromMilliseconds(20),
            TimeSpan.FromMilliseconds(20));

        var next = index;
        while (await Console.In.ReadLineAsync() is { } line)
        {
            var words = line.Split(' ');
            switch (words[0])
            {
                case "connect":
                    _ = node.Flood.ConnectAsync(words[1]);
                    break;
                case "ready":
                    await node.Flood.WhenConnectedAsync(int.Parse(words[1], CultureInfo.InvariantCulture));
                    self.Reply("ready");
                    break;
                case "publish":
                    next = await Publish(node.Flood, next, int.Parse(words[1], CultureInfo.InvariantCulture), nodes,
                        size);
                    break;
                case "flush":
                    await node.Flood.FlushAsync();
                    self.Reply("flushed");
                    break;
                case "report":
                    await self.Report(node.Flood);
                    break;
            }
        }
        return ExitCodes.Done;
    }

    /// <summary>
    /// Appends this node's messages with numbers less than <c>below</c>. Node i of n creates i, i + n, i + 2n and so
    /// on.
    /// </summary>
    private static async Task<int> Publish(Flood flood, int next, int below, int nodes, int size)
    {
        var pending = new Queue<Task<AppendResult>>();
        for (; next < below || pending.Count > 0; next += nodes)
        {
            if (next < below) pending.Enqueue(flood.AppendAsync(DemoMessage.Create(next, size)));
            while (pending.Count > 0
                && (pending.Count >= MaxAppendsInFlight / Math.Max(1, size >> 10) || next >= below))
            {
                if (await pending.Dequeue() is Rejected rejected) throw HostException.Failed(
                    $"a message was not accepted: {rejected.Rejection.Message}");
                if (next >= below && pending.Count == 0) return next;
            }
        }
        return next;
    }

    private void Count(FloodMessage message)
    {
        var number = DemoMessage.NumberOf(message);
        if (!message.IsOwn) _fromPeers++;
        if (number < 0 || number >= _messages || _seen[number])
        {
            _repeated++;
            return;
        }
        _seen[number] = true;
        if (Interlocked.Increment(ref _messageCount) == _messages) ReportProgress();
    }

    private void ReportProgress()
    {
        lock (_gate)
        {
            var held = Volatile.Read(ref _messageCount);
            if (held == _lastReported) return;
            _lastReported = held;
            Reply(string.Create(CultureInfo.InvariantCulture, $"held {held}"));
        }
    }

    private async Task Report(Flood flood)
    {
        var stats = await flood.StatsAsync();
        Reply(string.Create(
            CultureInfo.InvariantCulture,
            $"report {stats.Appended} {Volatile.Read(ref _fromPeers)} {stats.Duplicates} {stats.Forwarded} "
                + $"{_messages - Volatile.Read(ref _messageCount)} {Volatile.Read(ref _repeated)}"));
    }

    private void Reply(string line)
    {
        lock (_gate)
        {
            Console.Out.WriteLine(line);
            Console.Out.Flush();
        }
    }
}
