namespace FloodActors.Deployments;

internal enum StartTime
{
    /// <summary>Before the host starts, as in the README. The subscription is never disposed.</summary>
    BeforeHost,

    /// <summary>In a hosted service, which disposes the subscription when it stops.</summary>
    InService,

    /// <summary>After <c>WhenCaughtUpAsync</c>.</summary>
    AfterSync,

    /// <summary>Four seconds after the start, as after a slow recovery.</summary>
    Late,
}

/// <summary>A second subscriber of a topic.</summary>
internal enum Neighbour
{
    None,

    /// <summary>A browser's feed, which ends as soon as the application begins to stop.</summary>
    Feed,

    /// <summary>A lambda that is disposed with a backlog.</summary>
    SlowHandler,
}

/// <summary>A topic, and the way in which every node sends and receives its orders.</summary>
internal sealed record Flow(string Name, SendingForm Sender, ReceivingForm Form, StartTime Start, Neighbour Neighbour)
{
    public string Topic => $"{Name}.{Order.Topic}";

    public override string ToString() => $"{Name}: {Sender} -> {Form}, {Start}, neighbour: {Neighbour}";
}

/// <summary>One subscription of a node, and what it is promised in a graceful restart.</summary>
internal sealed record Subscriber(string Name, string Topic, ReceivingForm Form, StartTime Start)
{
    /// <summary>True if the subscriber may get a notice instead of resuming.</summary>
    public bool MayBeTold { get; init; }

    /// <summary>How many messages of earlier runs the subscriber may get again in one run.</summary>
    public int MaxRepeats { get; init; }

    /// <summary>True if the subscriber still runs while its node leaves. What it handles then may repeat.</summary>
    public bool RunsDuringLeave { get; init; }

    /// <summary>How long each call takes once the application stops, so that the subscriber has a backlog.</summary>
    public int StoppingDelayMs { get; init; }
}

/// <summary>What the application runs beside the deployment's main handler.</summary>
/// <param name="PlainSystem">Whether the node runs in an actor system from HOCON, of which no host knows.</param>
/// <param name="Warmup">Whether a service awaits <c>WhenCaughtUpAsync</c> during the start.</param>
/// <param name="CustomPhase">Whether the application overrides <c>depends-on</c> of <c>service-stop</c>.</param>
/// <param name="Flows">Further topics. Subscribers of one topic could hide each other's losses.</param>
internal sealed record Workload(bool PlainSystem, bool Warmup, bool CustomPhase, IReadOnlyList<Flow> Flows)
{
    /// <summary>The defaults of <c>flood.capacity</c> and <c>flood.listener.batch</c>.</summary>
    private const int Capacity = 100, Batch = 256;

    private const int ShortDelayMs = 20, LongDelayMs = 300;

    /// <summary>The call that is running when the node leaves may still finish, and is repeated.</summary>
    private const int InterruptedCalls = 1;

    /// <summary>The flows that pass through a <see cref="Gateway"/>.</summary>
    public IReadOnlyList<Flow> Gateways { get; init; } = [];

    /// <summary>Draws a workload. Unless <paramref name="mayChangeHost"/> is set, it only adds flows.</summary>
    public static Workload Draw(Random random, Deployment deployment, bool mayChangeHost)
    {
        var (isPlain, hasWarmup) = (OneIn(4), OneIn(3));
        var hasCustomPhase = (isPlain || deployment.Host != HostKind.AddFloodNode) && OneIn(3);
        List<ReceivingForm> forms = [.. Take(ReceivingForms.Taught, 3), .. Take(ReceivingForms.OtherPlain, 1)];
        if (deployment.Stores != StorePlacement.None) forms.AddRange(Take(ReceivingForms.Durable, 2));
        if (deployment.Stores == StorePlacement.AllNodes) forms.AddRange(Take(ReceivingForms.Group, 1));
        List<Flow> flows = [.. forms.Select(DrawFlow)];
        if (random.Next(3) == 0) flows.Add(DrawFlow(ReceivingForms.Pool, flows.Count));
        return new Workload(isPlain, hasWarmup, hasCustomPhase, flows);

        bool OneIn(int count) => mayChangeHost && random.Next(count) == 0;

        IEnumerable<ReceivingForm> Take(ReceivingForm[] candidates, int count) => candidates
            .Where(form => !(isPlain && form is Registered or Configured))
            .Where(form => form is not Configured || deployment.Host != HostKind.AddFloodNode)
            .OrderBy(_ => random.Next()).Take(count);

        Flow DrawFlow(ReceivingForm form, int index)
        {
            var hasTopic = !form.Traits.HasFlag(Traits.AllTopics) || random.Pick(false, false, true);
            var senders = Array.FindAll(SendingForm.All, sender => sender.HasTopic == hasTopic
                && !(sender.NeedsHost && isPlain)
                && (!sender.NeedsStore || deployment.Stores == StorePlacement.AllNodes));
            // Without a host, disposing a subscription means that the application no longer wants its messages.
            var early = isPlain ? StartTime.BeforeHost : random.Pick(StartTime.BeforeHost, StartTime.InService);
            var start = RequiredStartOf(form) ?? random.Pick(early, early, early, StartTime.AfterSync, StartTime.Late);
            var neighbour = isPlain || !ReceivingForms.Taught.Contains(form) ? Neighbour.None
                : random.Pick(form is Registered ? random.Pick<Neighbour>() : Neighbour.None, random.Pick<Neighbour>());
            return new Flow($"flow{index}", random.Pick(senders), form, start, neighbour);
        }
    }

    /// <summary>Returns a node's subscribers, with the promises of <c>docs/concepts/guarantees.md</c>.</summary>
    /// <param name="deployment">The deployment.</param>
    /// <param name="node">The node's index.</param>
    /// <param name="isForgotten">Whether a peer has restarted since the node stopped.</param>
    public IEnumerable<Subscriber> SubscribersOf(Deployment deployment, int node, bool isForgotten = false)
    {
        if (node == Deployment.JobNode) yield break;
        var handler = PlainSystem && deployment.Handler == HandlerKind.Class ? HandlerKind.Actor : deployment.Handler;
        var main = ReceivingForms.Of(handler, deployment.ConsumptionOf(node));
        yield return Promise(new("main", Order.Topic, main, RequiredStartOf(main) ?? StartTime.BeforeHost), false);

        foreach (var flow in Flows.Where(one => one.Form.Consumption == Consumption.Plain || deployment.HasStore(node)))
        {
            var subscriber = new Subscriber(flow.Name, flow.Topic, flow.Form, flow.Start);
            // A neighbour is a lambda, and the lambdas of a topic share a position.
            var isShared = flow.Neighbour != Neighbour.None && flow.Form == ReceivingForms.Lambda;
            yield return Promise(subscriber with { StoppingDelayMs = StoppingDelayOf(flow) }, isShared);
            if (flow.Neighbour != Neighbour.SlowHandler) continue;
            var slow = new Subscriber($"{flow.Name}-slow", flow.Topic, ReceivingForms.Lambda, StartTime.InService);
            yield return Promise(slow with { StoppingDelayMs = LongDelayMs }, isShared);
        }

        foreach (var flow in Gateways) yield return SubscriberOf(flow.Form, flow.Name, flow.Topic, flow.Start);

        Subscriber Promise(Subscriber one, bool sharesPosition)
        {
            // Disposing a subscription does not wait for the batch in the mailbox of an actor that does not reply.
            var leavesBatch = one.Form.Traits.HasFlag(Traits.Batched) && one.Start == StartTime.InService;
            if (one.Form.Consumption != Consumption.Plain) return one with { MaxRepeats = leavesBatch ? Batch : 0 };
            var isLate = one.Start is StartTime.AfterSync or StartTime.Late;
            return one with
            {
                MayBeTold = isLate || one.Form.Traits.HasFlag(Traits.MayBeTold)
                    || (Warmup && one is { Form: Called, Start: StartTime.InService }),
                MaxRepeats = MaxRepeatsOf(one, sharesPosition),
                RunsDuringLeave = one.Form is StartCallbacks || (one.Start != StartTime.InService
                    && (PlainSystem || !one.Form.Traits.HasFlag(Traits.StoppedByHost))),
            };
        }

        int MaxRepeatsOf(Subscriber one, bool sharesPosition)
        {
            // A node without a store cannot tell which old messages a persistent actor has finished.
            if (one.Start == StartTime.AfterSync)
                return one.Form == ReceivingForms.PersistentActor && !deployment.HasStore(node) ? Capacity : 0;
            if (sharesPosition || one.Form.Traits.HasFlag(Traits.Pooled)) return int.MaxValue;
            var getsHistory = !deployment.HasStore(node) && (isForgotten || one.Form.Traits.HasFlag(Traits.MayBeTold));
            // A host drains an actor, unless the application has disposed its subscription.
            var interrupted = one.Form is Registered ? 0
                : one.Form.Traits.HasFlag(Traits.Batched) && (PlainSystem || one.Start == StartTime.InService) ? Batch
                : InterruptedCalls;
            return interrupted + (getsHistory ? Capacity : 0);
        }
    }

    /// <summary>Returns a gateway's subscriber. Streams and feeds get the log again whenever they connect.</summary>
    public static Subscriber SubscriberOf(ReceivingForm gateway, string name, string topic, StartTime start) =>
        gateway.Traits.HasFlag(Traits.Live)
            ? new(name, topic, gateway, start)
            : new(name, topic, gateway, start)
            {
                MayBeTold = true, MaxRepeats = int.MaxValue, StoppingDelayMs = ShortDelayMs,
            };

    public override string ToString() =>
        $"PlainSystem = {PlainSystem}, Warmup = {Warmup}, CustomPhase = {CustomPhase}\n  "
        + string.Join("\n  ", Flows.Concat(Gateways));

    /// <summary>A backlog that no host waits for must outlast the whole shutdown, even on a busy machine.</summary>
    private int StoppingDelayOf(Flow flow) =>
        flow.Neighbour != Neighbour.None ? 0
        : flow.Form == ReceivingForms.Enumeration || flow.Form == ReceivingForms.PersistentActor
            || (PlainSystem && flow.Form.Consumption == Consumption.Plain) ? LongDelayMs
        : ShortDelayMs;

    private static StartTime? RequiredStartOf(ReceivingForm form) =>
        form is not Called || form.Consumption == Consumption.Group ? StartTime.InService : null;
}
