using FloodActors.Groups;
using FloodActors.Groups.Ledger;
using FloodActors.Jobs;
using FloodActors.Presence;
using FloodActors.Queries;
using FloodActors.ScheduledMessages;

namespace FloodActors;

/// <summary>
/// A node's presence, queries, groups and schedule. All <see cref="Flood"/> objects of the node share one instance. It
/// is the only way from the code for messages and subscriptions to these features, which are built on that code.
/// </summary>
internal sealed class FloodServices(Flood flood)
{
    private readonly StartedOnce<PresenceService> _presence = new(() => PresenceService.StartAsync(flood));
    private readonly StartedOnce<ScatterGatherService> _queries = new(() => ScatterGatherService.StartAsync(flood));
    private readonly StartedOnce<ResponderRegistry> _jobResponders = new(() => JobResponders.RegisterAsync(flood));

    /// <summary>Null until the node has asked a query or registered a responder.</summary>
    public ResponderRegistry? Responders { get; set; }

    public ConsumerGroupRetentionGuard Retention { get; } = new(flood);

    public GroupLedger Ledger { get; } = new(flood);

    public GroupRegistry Members { get; } = new();

    public OutboxFences Fences { get; } = new();

    public DeferredAppender Deferred { get; } = new(flood);

    public MessageSchedule Schedule { get; } = new(flood);

    public Task<PresenceService> PresenceAsync() => _presence.GetAsync();

    public Task<ScatterGatherService> QueriesAsync() => _queries.GetAsync();

    public Task JobRespondersAsync() => _jobResponders.GetAsync();

    public GroupAdministration Administration(string topic, string group) => new(flood, topic, group);

    /// <summary>Starts the work that every node with a store does for groups and scheduled messages.</summary>
    public void Start()
    {
        if (flood.Settings.StorePath.Length == 0) return;
        ThreadPool.UnsafeQueueUserWorkItem(static node => _ = GroupMaintenance.RunAsync(node), flood, false);
        Schedule.StartSchedulerOnFirstUse();
    }

    /// <summary>False while the application or a member is starting, because a group may not exist yet.</summary>
    public async Task<bool> HasAllGroupsAsync() =>
        !await flood.Invoke(node => node.State.Subscribers.Positions.IsStarting).ConfigureAwait(false)
        && !Members.IsAnyStarting();

    /// <summary>Lets nodes without a store ask this node about jobs, and have it delete their groups.</summary>
    public void AnswerAboutJobs() => JobResponders.Start(flood);

    /// <summary>Deletes a group. A node without a store has no jobs to end, so it asks a node that has them.</summary>
    public Task<bool> DeleteGroupAsync(string topic, string group) =>
        flood.Settings.StorePath.Length == 0 && JobTopics.Of(group) == topic
            ? JobGroupDeletion.ForwardAsync(flood, group) : Administration(topic, group).DeleteAsync();

    /// <summary>Lets operators see the jobs of a group whose member has started on this node.</summary>
    public void OnConsumerStarted()
    {
        AnswerAboutJobs();
        RecurringJobGauges.Register();
    }

    /// <summary>Starts a service on first use. A failed start is repeated by the next use.</summary>
    private sealed class StartedOnce<TService>(Func<Task<TService>> start)
    {
        private readonly Lock _gate = new();
        private Task<TService>? _service;

        public Task<TService> GetAsync()
        {
            lock (_gate)
                return _service is null or { IsCompleted: true, IsCompletedSuccessfully: false }
                    ? _service = start() : _service;
        }
    }
}
