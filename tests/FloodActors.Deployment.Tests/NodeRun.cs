using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace FloodActors.Deployments;

/// <summary>A call of the handler. All times in the ledger are <see cref="Stopwatch"/> timestamps.</summary>
internal sealed record HandlerCall(Order Order, long At, bool IsLate);

/// <summary>The ledger's record of one process, from its start to its exit.</summary>
internal sealed class NodeRun(int node, string name)
{
    /// <summary>Marks the warnings that Akka repeats while a node is down, which would swamp a report.</summary>
    private static readonly string[] s_expectedWarnings =
        ["Association", "associate", "heartbeat", "/system/sharding/"];

    public int Node => node;

    public string Name => name;

    public long? SubscribedAt { get; private set; }

    public bool IsReady { get; private set; }

    public int CompletedBursts { get; private set; }

    /// <summary>If the process was killed, the time from the last settled state to its death.</summary>
    public (long From, long To)? Kill { get; set; }

    /// <summary>The completed publishes, each with the time at which the call began.</summary>
    public ConcurrentQueue<(Order Order, long At)> Published { get; } = [];

    public ConcurrentQueue<HandlerCall> Calls { get; } = [];

    public ConcurrentQueue<(long At, string Text)> Notices { get; } = [];

    public ConcurrentQueue<string> Violations { get; } = [];

    /// <summary>The process's milestones, warnings and errors, for the failure report.</summary>
    public ConcurrentQueue<(long At, string Text)> Log { get; } = [];

    /// <summary>Records a line of the process's output. <see cref="Report"/> defines the format.</summary>
    public void Record(string line)
    {
        if (line.Split(' ') is not ["@", var timestamp, .. var words])
        {
            if (!s_expectedWarnings.Any(line.Contains)) Log.Enqueue((Stopwatch.GetTimestamp(), line));
            return;
        }

        var at = long.Parse(timestamp, CultureInfo.InvariantCulture);
        switch (words)
        {
            case ["published", var publisher, var number]:
                Published.Enqueue((ParseOrder(publisher, number), at));
                return;
            case ["handled", var publisher, var number, var isLate]:
                Calls.Enqueue(new HandlerCall(ParseOrder(publisher, number), at, bool.Parse(isLate)));
                return;
            case ["violation", .. var text]:
                Violations.Enqueue(string.Join(' ', text));
                return;
            case ["notice", .. var text]: Notices.Enqueue((at, string.Join(' ', text))); break;
            case ["subscribed"]: SubscribedAt ??= at; break;
            case ["ready"]: IsReady = true; break;
            case ["burst"]: CompletedBursts++; break;
        }
        Log.Enqueue((at, string.Join(' ', words)));
    }

    private static Order ParseOrder(string publisher, string number) =>
        new(publisher, int.Parse(number, CultureInfo.InvariantCulture));
}
