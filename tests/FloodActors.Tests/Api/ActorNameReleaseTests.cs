using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Api;

public sealed class ActorNameReleaseTests
{
    [Fact]
    public async Task Leave_waits_for_a_guardian_that_replies_before_it_handles_the_termination()
    {
        await using var local = new LocalOnlyActorSystem(
            $"akka.actor.default-mailbox.mailbox-type = \"{typeof(StallingMailbox).AssemblyQualifiedName}\"");
        var flood = Flood.Start(local.System);
        await flood.StatsAsync();
        var stall = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ((ExtendedActorSystem)local.System).SystemGuardian.Tell(stall);
        await stall.Task.Soon();

        await flood.LeaveAsync().Soon();

        Assert.Equal(flood.Actor.Path.Name, Flood.Start(local.System).Actor.Path.Name);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Flood_starts_again_after_a_leave_while_another_flood_is_starting(bool usesGet)
    {
        await using var local = new LocalOnlyActorSystem();
        var left = Flood.Start(local.System);
        Flood? restarted = null;

        // This callback runs under the extension's lock, which delays the continuation that unregisters the old flood.
        Flood.Start(local.System, name: "other", configure: settings =>
        {
            _ = left.LeaveAsync();
            Assert.True(SpinWait.SpinUntil(() => left.LeaveAsync().IsCompleted, Eventually.DefaultTimeout));
            restarted = usesGet ? Flood.Get(local.System) : Flood.Start(local.System);
            return settings;
        });

        Assert.NotSame(left, restarted);
        await restarted!.StatsAsync().Soon();
        Assert.Same(restarted, Flood.Get(local.System));
    }

    public sealed class StallingMailbox(Akka.Actor.Settings settings, Config config)
        : MailboxType(settings, config), IProducesMessageQueue<UnboundedMessageQueue>
    {
        public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new StallingQueue();
    }

    /// <summary>
    /// Imitates a thread that is preempted twice. After a <see cref="TaskCompletionSource"/>, the actor handles no
    /// system message until it has answered the next message, and a further one has arrived.
    /// </summary>
    private sealed class StallingQueue : UnboundedMessageQueue, IMessageQueue
    {
        bool IMessageQueue.TryDequeue(out Envelope envelope)
        {
            if (!TryDequeue(out envelope)) return false;
            if (envelope.Message is not TaskCompletionSource stall) return true;
            stall.SetResult();
            WaitForMessage();
            if (!TryDequeue(out var request)) return false;
            envelope = new Envelope(request.Message, new InlineActorRef(request.Sender, reply =>
            {
                request.Sender.Tell(reply);
                WaitForMessage();
            }));
            return true;
        }

        private void WaitForMessage() => SpinWait.SpinUntil(() => HasMessages, TimeSpan.FromSeconds(10));
    }
}
