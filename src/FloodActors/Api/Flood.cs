using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Nodes;

namespace FloodActors;

/// <summary>
/// A node in a flood-gossip broadcast network, and the library's main entry point. A node sends each appended message
/// to all its peers, and forwards each newly received message to all peers except the sender. Every node delivers every
/// message once, in causal order, using bounded memory.
/// </summary>
/// <example><code>
/// var flood = services.GetRequiredService&lt;Flood&gt;();   // after AddFloodNode; or Flood.Get(system)
/// var orders = flood.Topic&lt;Order&gt;("orders");
/// await using var subscription = await orders.SubscribeAsync(context => ShipAsync(context.Value));
/// await orders.PublishAsync(new Order(17, "espresso machine"));
/// </code></example>
public sealed partial class Flood : IExtension
{
    /// <summary>The name of the default flood.</summary>
    public const string DefaultName = "default";

    internal const string DefaultPath = "/system/flood";

    private readonly FloodFacadeState _shared;
    private readonly Task _terminated;

    /// <param name="name">The flood's name.</param>
    /// <param name="actor">The flood's actor.</param>
    /// <param name="shared">The state shared with the actor.</param>
    /// <param name="system">
    /// The actor system if the extension started the actor; otherwise null. Used to wait until the actor's name can be
    /// reused.
    /// </param>
    internal Flood(string name, IActorRef actor, FloodFacadeState shared, ExtendedActorSystem? system = null)
    {
        Name = name;
        Actor = actor;
        _shared = shared;
        _durableAppends = new DurableAppendBatcher(
            name, WakeNode, static caller => ThreadPool.UnsafeQueueUserWorkItem(caller, preferLocal: false));
        // Mark the flood as ended when its actor terminates. An actor whose constructor threw cannot do this itself.
        _terminated = actor.WatchAsync().ContinueWith(
            _ => shared.End(new FloodEnd(FloodEndCause.Stopped, "The flood's actor was stopped.")),
            TaskScheduler.Default);
        Released = system is null ? _terminated : WhenNameIsFreeAsync(system);
        if (shared.TryAttach(new FloodServices(this))) Services.Start();
    }

    /// <summary>The flood's name. Floods with different names in one system are independent of each other.</summary>
    public string Name { get; }

    /// <summary>The settings that the flood was started with.</summary>
    public FloodSettings Settings => _shared.Settings;

    /// <summary>Completes with the reason when the node has ended. The task never faults.</summary>
    public Task<FloodEnd> Completion => _shared.Completion;

    /// <summary>
    /// The <see cref="FloodSettings.Validator"/> call that is currently blocking the node, or null if there is none. A
    /// call is reported once it has run for longer than both one second and <c>flood.validator-time</c>.
    /// <para>This property does not use the flood's actor, so it returns immediately on any thread.</para>
    /// </summary>
    internal RunningValidation? RunningValidation => _shared.Validator?.Running;

    /// <summary>Completes when the actor has terminated and its name can be reused.</summary>
    internal Task Released { get; }

    internal FloodServices Services => _shared.Services!;

    internal Payloads.PayloadCodec PayloadCodec => _shared.Codec;

    /// <summary>The flood's actor. Other nodes dial its path.</summary>
    public IActorRef Actor { get; }

    /// <summary>
    /// Returns the default flood of an actor system. The first call starts the flood with the settings in the
    /// <c>flood</c> section.
    /// </summary>
    /// <exception cref="FloodConfigurationException">
    /// A setting is missing or invalid. The message names the setting, its value and the allowed range.
    /// </exception>
    public static Flood Get(ActorSystem system) => FloodExtension.Of(system).GetOrStart(DefaultName);

    /// <summary>
    /// Returns a named flood, starting it on the first call. Its settings come from <c>flood.instances.NAME</c>, with
    /// the <c>flood</c> section as the fallback.
    /// </summary>
    /// <inheritdoc cref="Get(ActorSystem)"/>
    public static Flood Get(ActorSystem system, string name) => FloodExtension.Of(system).GetOrStart(name);

    /// <summary>
    /// Starts a flood with callbacks that receive every event from the start, or with settings changed in code.
    /// </summary>
    /// <param name="system">The actor system.</param>
    /// <param name="callbacks">Callbacks to subscribe before the node starts.</param>
    /// <param name="configure">Changes the settings read from HOCON.</param>
    /// <param name="name">The flood's name.</param>
    /// <exception cref="InvalidOperationException">The flood is already running.</exception>
    /// <exception cref="FloodConfigurationException">A setting is missing or invalid.</exception>
    public static Flood Start(
        ActorSystem system, FloodCallbacks? callbacks = null, Func<FloodSettings, FloodSettings>? configure = null,
        string name = DefaultName) =>
        FloodExtension.Of(system).Start(name, callbacks, configure);

    /// <summary>
    /// Returns a facade for a flood actor that the application created with
    /// <see cref="FloodActor.Props(FloodSettings, FloodCallbacks)"/>.
    /// </summary>
    /// <param name="floodActor">An actor of this process.</param>
    public static async Task<Flood> OfAsync(IActorRef floodActor)
    {
        if (floodActor is not IInternalActorRef { IsLocal: true })
            throw new ArgumentException(
                $"{floodActor} is in another process: use the facade there, or dial it with ConnectAsync.",
                nameof(floodActor));
        var shared = await floodActor.Ask<FloodFacadeState>(new FloodCommand.GetSharedState(), TimeSpan.FromSeconds(10))
            .ConfigureAwait(false);
        return new Flood(floodActor.Path.Name, floodActor, shared);
    }

    /// <summary>
    /// Appends a message. Completes when the message is in this node's log, from where it is replicated to every
    /// reachable node. A caller that awaits each append is paced while a reader falls behind. With
    /// <c>on-lag = wait</c>, slow peers delay the task until they have caught up.
    /// </summary>
    /// <returns>
    /// <see cref="Appended"/>, or <see cref="Rejected"/> with the reason. An invalid payload does not cause an
    /// exception.
    /// </returns>
    public Task<AppendResult> AppendAsync(FloodPayload payload) => AppendPayloadAsync(payload, default);

    /// <summary>Appends a message and waits for a durability level: stored on this node, or on peers as well.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="until">The durability level, for example <see cref="DurabilityLevel.OnDisk"/>.</param>
    /// <returns>
    /// <see cref="Appended"/> with the level that was reached, or <see cref="Rejected"/> with the reason. An invalid
    /// payload does not cause an exception.
    /// </returns>
    [OverloadResolutionPriority(1)] // makes a call that passes `default` bind to this overload
    public Task<AppendResult> AppendAsync(FloodPayload payload, DurabilityLevel until) =>
        AppendPayloadAsync(payload, new AppendOptions { Until = until });

    /// <inheritdoc cref="AppendAsync(FloodPayload)"/>
    /// <param name="payload">The payload.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be appended.</param>
    public Task<AppendResult> AppendAsync(FloodPayload payload, CancellationToken cancellation) =>
        AppendPayloadAsync(payload, default, cancellation);

    /// <inheritdoc cref="AppendAsync(FloodPayload, DurabilityLevel)"/>
    /// <param name="payload">The payload.</param>
    /// <param name="until">The durability level.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be appended.</param>
    public Task<AppendResult> AppendAsync(
        FloodPayload payload, DurabilityLevel until, CancellationToken cancellation) =>
        AppendPayloadAsync(payload, new AppendOptions { Until = until }, cancellation);

    /// <summary>
    /// Returns a snapshot of the recent messages in memory, at most <c>flood.capacity</c>. Each is keyed by the local
    /// time at which it was received.
    /// </summary>
    public Task<FloodData> DataAsync() => Invoke(node => node.Data());

    /// <summary>Returns a snapshot of this node's statistics.</summary>
    public Task<FloodStats> StatsAsync() => Invoke(node => node.Stats());

    /// <summary>
    /// Waits until every currently connected peer has acknowledged the messages now in the log, or can no longer do so.
    /// </summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>
    /// For each of these peers, whether it acknowledged all messages, and the reason if not. If the node has left,
    /// returns the result of the leave.
    /// </returns>
    /// <exception cref="ObjectDisposedException">The node has ended without leaving.</exception>
    public async Task<FlushResult> FlushAsync(CancellationToken cancellation = default)
    {
        try
        {
            return await Call<FlushResult>((node, answer, now) => node.Flush(answer, now), cancellation)
                .ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            if ((await Completion.ConfigureAwait(false)).Cause != FloodEndCause.Left) throw;
            return _shared.LeaveResult ?? new FlushResult([]);
        }
    }

    /// <summary>
    /// Leaves the flood gracefully: rejects further appends, sends outstanding messages to peers, closes the links and
    /// stops. Completes within <c>leave-timeout</c>, even if callbacks block. The actor system's
    /// <c>CoordinatedShutdown</c> calls this method. Afterwards, a flood with the same name can be started.
    /// </summary>
    /// <returns>
    /// For each connected peer, whether it had acknowledged all messages when its link closed. Every call returns the
    /// same result, which is empty if the node ended without leaving.
    /// </returns>
    public async Task<FlushResult> LeaveAsync()
    {
        Services.Responders?.Withdraw();
        Actor.Tell(new FloodCommand.Leave(), ActorRefs.NoSender);
        await Released.ConfigureAwait(false);
        return _shared.LeaveResult ?? new FlushResult([]);
    }

    /// <summary>
    /// Returns a typed topic that uses the default codec. That is the <see cref="IFloodCodec{T}"/> that is registered
    /// as a service, or else <see cref="FloodCodec.Text"/> for strings, <see cref="FloodCodec.Bytes"/> for byte arrays,
    /// and reflection-based System.Text.Json for all other types. All topics share the node's log and its links.
    /// </summary>
    /// <param name="name">The topic's name, at most 128 bytes of UTF-8.</param>
    /// <exception cref="ArgumentException">The name is empty, too long or not printable.</exception>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public FloodTopic<T> Topic<T>(string name) => TopicWithDefaultCodec<T>(name);

    /// <summary>
    /// Returns a topic whose values are sent as JSON, using source-generated metadata instead of reflection.
    /// </summary>
    /// <inheritdoc cref="Topic{T}(string)"/>
    /// <param name="name">The topic's name, at most 128 bytes of UTF-8.</param>
    /// <param name="type">The type's metadata from a <c>JsonSerializerContext</c>.</param>
    public FloodTopic<T> Topic<T>(string name, JsonTypeInfo<T> type) => new(this, name, FloodCodec.Json(type));

    /// <summary>Returns a topic whose values are encoded with the given codec.</summary>
    /// <inheritdoc cref="Topic{T}(string)"/>
    /// <param name="name">The topic's name, at most 128 bytes of UTF-8.</param>
    /// <param name="codec">Turns values into bytes and back.</param>
    public FloodTopic<T> Topic<T>(string name, IFloodCodec<T> codec) => new(this, name, codec);

    /// <summary>
    /// Waits until the flood's actor has stopped and its name can be reused.
    /// <para>
    /// <c>Terminated</c> alone is not enough, because it can arrive before the parent has released the name. So this
    /// method then sends <c>Identify</c> to the parent until the name is free. One reply is no proof, because a
    /// mailbox that is already running can take the request before the notice of the termination.
    /// </para>
    /// </summary>
    private async Task WhenNameIsFreeAsync(ExtendedActorSystem system)
    {
        await _terminated.ConfigureAwait(false);
        try
        {
            var (parent, timeout) = (system.Provider.SystemGuardian, Settings.LeaveTimeout + TimeSpan.FromSeconds(1));
            do await parent.Ask<ActorIdentity>(new Identify(null), timeout).ConfigureAwait(false);
            while (Actor.Equals(parent.GetSingleChild(Actor.Path.Name)));
        }
        catch (AskTimeoutException)
        {
            // The timeout can be ignored: it means that the actor system is terminating, so the actor's name will not
            // be reused.
        }
    }

    /// <summary>Returns the identity of this run of the node.</summary>
    internal Task<Origin> GetOriginAsync() => Invoke(node => node.State.Self);

    /// <summary>Returns the id of the store's log, which a restart keeps; 0 without a store.</summary>
    internal Task<ulong> GetStoreIdAsync() => Invoke(node => node.State.StoredLog.Log);

    internal Task<T> Invoke<T>(Func<Node, T> query) => Ask<T>(answer => new FloodCommand.Read<T>(query, answer));

    /// <summary>Calls the node on its actor's thread, and waits until the node completes the call.</summary>
    internal Task<T> Call<T>(
        Action<Node, ICompletion<T>, MonotonicAndWallTime> call, CancellationToken cancellation = default) =>
        Ask<T>(answer => new FloodCommand.Call((node, now) => call(node, answer, now)), cancellation);

    internal void Tell(Action<Node, MonotonicAndWallTime> call) =>
        Actor.Tell(new FloodCommand.Call(call), ActorRefs.NoSender);

    /// <summary>
    /// Sends a request to the actor and awaits the result. There is no timeout: the wait ends if the actor terminates.
    /// </summary>
    private async Task<T> Ask<T>(
        Func<ICompletion<T>, FloodCommand> createCommand, CancellationToken cancellation = default)
    {
        var completion = new TaskCompletion<T>(Name);
        Actor.Tell(createCommand(completion), ActorRefs.NoSender);
        await using var registration = cancellation.UnsafeRegister(
            _ =>
            {
                if (completion.Cancel(cancellation)) Tell((node, _) => node.Forget(completion));
            },
            null).ConfigureAwait(false);
        // Also wait for the actor's termination and fail the request then, because a terminated actor never replies.
        if (await Task.WhenAny(completion.Task, _terminated).ConfigureAwait(false) != completion.Task)
            completion.Abort((await Completion.ConfigureAwait(false)).Reason);
        return await completion.Task.ConfigureAwait(false);
    }
}
