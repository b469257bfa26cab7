using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>A completed publish, with the time at which the call began.</summary>
internal sealed record Publish(string Topic, Order Order, long At, string Digest);

/// <summary>The ledger's record of one process. All times are <see cref="Stopwatch"/> timestamps.</summary>
internal sealed class NodeRun
{
    /// <summary>Marks the warnings that Akka repeats while a node is down, which would swamp a report.</summary>
    private static readonly string[] s_expectedWarnings =
    [
        "Association", "associate", ".Associate", "heartbeat", "/system/sharding/",
        // Akka's mediator gossips to a restarted node before that node has started its own mediator.
        "distributedPubSubMediator", "serializer with id [9]",
    ];

    public NodeRun(int node, string name, IEnumerable<Subscriber> subscribers) =>
        (Node, Name, Subscribers) = (node, name, [.. subscribers.Select(one => new SubscriberRun(this, one))]);

    public int Node { get; }

    public string Name { get; }

    public IReadOnlyList<SubscriberRun> Subscribers { get; }

    public long StartedAt { get; init; } = Stopwatch.GetTimestamp();

    public long? StoppingAt { get; private set; }

    public long? ExitedAt { get; private set; }

    public ConcurrentQueue<Period> Readiness { get; } = [];

    public long? ReadyAt => Readiness.FirstOrDefault()?.From;

    public bool IsReady => Readiness.LastOrDefault()?.To == long.MaxValue;

    public ConcurrentQueue<Period> SingletonRuns { get; } = [];

    public bool RunsSingleton => SingletonRuns.LastOrDefault()?.To == long.MaxValue;

    /// <inheritdoc cref="Report.Keys"/>
    public string[]? Keys { get; private set; }

    /// <summary>The latest description of the check <c>flood-ready</c>.</summary>
    public string Health { get; private set; } = "";

    public ConcurrentQueue<string> LinkedPeers { get; } = [];

    public int CompletedBursts { get; private set; }

    /// <summary>If the process was killed, the time from the last settled state to its death.</summary>
    public (long From, long To)? Kill { get; set; }

    /// <summary>If the node never returns, the time of the last settled state before it stopped.</summary>
    public long? RetiredAfter { get; set; }

    /// <summary>Every publish that has begun, including those that a kill has interrupted.</summary>
    public ConcurrentQueue<(Order Order, long At)> BegunPublishes { get; } = [];

    public ConcurrentQueue<Publish> Published { get; } = [];

    public ConcurrentQueue<(string Recipient, Order Order, long At)> SentActorMessages { get; } = [];

    public ConcurrentQueue<Order> ReceivedActorMessages { get; } = [];

    public ConcurrentQueue<Observation> Observations { get; } = [];

    public ConcurrentQueue<string> Warnings { get; } = [];

    /// <summary>The warnings that <see cref="Warnings"/> omits, because Akka logs them while a node is down.</summary>
    public ConcurrentQueue<string> OutageWarnings { get; } = [];

    public ConcurrentQueue<string> Violations { get; } = [];

    /// <summary>The process's milestones, warnings and errors, for the failure report.</summary>
    public ConcurrentQueue<(long At, string Text)> Log { get; } = [];

    /// <summary>Returns true if the process has published to every topic that it receives since a time.</summary>
    public bool HasPublishedAfter(long time) => !Subscribers.Select(one => one.Subscriber.Topic)
        .Except(Published.Where(publish => publish.At > time).Select(publish => publish.Topic)).Any();

    public void RecordExit(long at)
    {
        ExitedAt = at;
        End(Readiness, at);
        End(SingletonRuns, at);
    }

    /// <summary>Records a line of the process's output. <see cref="Report"/> defines the format.</summary>
    public void Record(string line)
    {
        if (line.Split(' ') is not ["@", var timestamp, .. var words])
        {
            if (line.Contains(AgedApplication.RejectionReason, StringComparison.Ordinal)) return;
            if (s_expectedWarnings.Any(line.Contains))
            {
                OutageWarnings.Enqueue(line);
                return;
            }
            Warnings.Enqueue(line);
            Log.Enqueue((Stopwatch.GetTimestamp(), line));
            return;
        }

        var at = long.Parse(timestamp, CultureInfo.InvariantCulture);
        switch (words)
        {
            case ["publishing", var publisher, var number]:
                BegunPublishes.Enqueue((ParseOrder(publisher, number), at));
                return;
            case ["published", var topic, var publisher, var number, var digest]:
                Published.Enqueue(new Publish(topic, ParseOrder(publisher, number), at, digest));
                return;
            case ["handled", var name, var publisher, var number, var digest, var isLate]:
                Find(name).Calls.Enqueue(new(ParseOrder(publisher, number), at, bool.Parse(isLate), digest));
                return;
            case ["sent", var recipient, var sender, var number]:
                SentActorMessages.Enqueue((recipient, ParseOrder(sender, number), at));
                return;
            case ["received", var sender, var number]:
                ReceivedActorMessages.Enqueue(ParseOrder(sender, number));
                return;
            case ["observed", .. var json]:
                Observations.Enqueue(JsonSerializer.Deserialize<Observation>(string.Join(' ', json))!);
                return;
            case ["health", .. var text]:
                Health = string.Join(' ', text);
                return;
            case ["violation", .. var text]:
                Violations.Enqueue(string.Join(' ', text));
                return;
            case ["notice", var name, .. var text]: Find(name).Notices.Enqueue((at, string.Join(' ', text))); break;
            case ["subscribed", var name]: Find(name).SubscribedAt ??= at; break;
            case ["ready"]: Readiness.Enqueue(new Period(at)); break;
            case ["unready", ..]: End(Readiness, at); break;
            case ["singleton", "started"]: SingletonRuns.Enqueue(new Period(at)); break;
            case ["singleton", "stopped"]: End(SingletonRuns, at); break;
            case ["stopping"]: StoppingAt = at; break;
            case ["keys", .. var keys]: Keys ??= keys; break;
            case ["linked", var peer]: LinkedPeers.Enqueue(peer); break;
            case ["burst"]: CompletedBursts++; break;
        }
        Log.Enqueue((at, string.Join(' ', words)));
    }

    private SubscriberRun Find(string name) => Subscribers.First(one => one.Subscriber.Name == name);

    private static void End(IEnumerable<Period> periods, long at)
    {
        if (periods.LastOrDefault() is { } last) last.To = Math.Min(last.To, at);
    }

    private static Order ParseOrder(string publisher, string number) =>
        new(publisher, int.Parse(number, CultureInfo.InvariantCulture));
}
