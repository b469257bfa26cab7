using FloodActors.Subscriptions;

namespace FloodActors.Simulation.Tests;

/// <summary>A subscriber that decodes with its node's CPU budget, and whose handler may await I/O.</summary>
internal sealed class BudgetedSubscriber : SimSubscriber
{
    private readonly CpuBudgets _cpu;
    private readonly TimedBatch _batch;

    public BudgetedSubscriber(SimNode owner, CpuBudgets cpu)
        : base(owner, wantsDrops: false, replay: false, delay: 0) =>
        (_cpu, Demand) = (cpu, _batch = new TimedBatch(owner.World));

    /// <summary>How long the handler waits for each message.</summary>
    public long HandlerMicros { get; init; }

    /// <inheritdoc cref="OverloadScenario.WaitsInCodec"/>
    public bool WaitsInCodec { get; init; }

    /// <summary>The work of decoding a message, as a multiple of the work of receiving it.</summary>
    public int DecodingFactor { get; init; }

    public long Received { get; private set; }

    /// <summary>The accounted size of the received messages.</summary>
    public long ReceivedBytes { get; private set; }

    public int LossNotices { get; private set; }

    public override void Deliver(SubscriberBatchDemand demand)
    {
        Owner.World.Oracle.Subscribers.OnDelivered(Owner, this, demand.Notices);
        var count = demand.Notices.Count(notice => notice.Message is { Position: >= 0 });
        Received += count;
        ReceivedBytes += demand.Notices.Sum(notice => notice.Message?.AccountedSize ?? 0);
        LossNotices += demand.Notices.Count(notice => notice.Event is MessagesMissed);
        _cpu.Charge(Owner, count * DecodingFactor * _cpu.MicrosPerCopy);
        if (!WaitsInCodec) _batch.Handle(count * HandlerMicros);
        Owner.World.Later(count * HandlerMicros, SignalDemand);
    }

    private sealed class TimedBatch(SimWorld world) : SubscriberBatchDemand
    {
        private long _totalMicros;
        private long _endsAt;

        public override long? HandlerMs => (_totalMicros - Math.Max(0, _endsAt - world.Time)) / 1000;

        public void Handle(long micros) => (_totalMicros, _endsAt) = (_totalMicros + micros, world.Time + micros);
    }
}
