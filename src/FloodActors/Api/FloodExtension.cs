using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Diagnostics;
using FloodActors.Forwarding;
using FloodActors.Nodes;
using FloodActors.Sections;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <summary>
/// The Akka extension that holds a system's floods. If listed in <c>akka.extensions</c>, it starts the default flood
/// with the system.
/// </summary>
public sealed class FloodExtensionProvider : ExtensionIdProvider<FloodExtension>
{
    /// <inheritdoc/>
    public override FloodExtension CreateExtension(ExtendedActorSystem system) => new(system);
}

/// <inheritdoc cref="FloodExtensionProvider"/>
public sealed class FloodExtension : IExtension
{
    private readonly object _gate = new();
    private readonly Dictionary<string, Flood> _floods = [];
    private readonly ExtendedActorSystem _system;
    private readonly ShutdownLeaveTask _leaveTask;

    internal FloodExtension(ExtendedActorSystem system)
    {
        _system = system;
        system.Settings.InjectTopLevelFallback(DefaultConfig());
        system.Settings.InjectTopLevelFallback(MessageEventSerializer.BindingsFor(system));
        _leaveTask = new ShutdownLeaveTask(system, Floods);
        UnhandledDeliveryWarning.Enable(system);
        if (system.Settings.HasCluster) ShardDropDetector.Enable(system);
        var config = system.Settings.Config;
        if (config.HasPath("akka.extensions")
            && config.GetStringList("akka.extensions")
                .Any(name => Type.GetType(name) == typeof(FloodExtensionProvider)))
            GetOrStart(Flood.DefaultName);
    }

    /// <summary>Returns the library's <c>reference.conf</c>, which documents every setting.</summary>
    public static Config DefaultConfig() => LibraryDefaults.Copy();

    /// <inheritdoc cref="ShutdownLeaveTask.FinalFlushes"/>
    internal void SetFinalFlush(Flood flood, Func<Task> flush) => _leaveTask.FinalFlushes[flood] = flush;

    internal static FloodExtension Of(ActorSystem system)
    {
        NativeAotCheck.Run();
        return system.WithExtension<FloodExtension, FloodExtensionProvider>();
    }

    internal Flood[] Floods()
    {
        lock (_gate) return [.. _floods.Values];
    }

    internal Flood GetOrStart(string name)
    {
        lock (_gate) return FindLocked(name) ?? StartLocked(name, null, null);
    }

    internal Flood Start(string name, FloodCallbacks? callbacks, Func<FloodSettings, FloodSettings>? configure)
    {
        lock (_gate)
        {
            if (FindLocked(name) is not null)
                throw new InvalidOperationException(
                    $"The flood '{name}' of system '{_system.Name}' "
                    + (_leaveTask.HasBegun ? "cannot restart during shutdown." : "is already running; use Flood.Get."));
            return StartLocked(name, callbacks, configure);
        }
    }

    /// <summary>
    /// Returns the registered flood with this name, or null. <c>LeaveAsync</c> can complete before the continuation in
    /// <see cref="StartLocked"/> has called <see cref="Remove"/>, so this method calls it too.
    /// </summary>
    private Flood? FindLocked(string name)
    {
        if (_floods.GetValueOrDefault(name) is { Released.IsCompleted: true } terminated) Remove(name, terminated);
        return _floods.GetValueOrDefault(name);
    }

    private Flood StartLocked(string name, FloodCallbacks? callbacks, Func<FloodSettings, FloodSettings>? configure)
    {
        var settings = FloodSettingsReader.Read(_system.Settings.Config, name);
        if (configure is not null) settings = configure(settings);
        if (IsolationSetup.Of(_system) is { } isolation) settings = isolation.Isolate(_system, name, settings);
        settings = _system.Settings.Setup.Get<TemporaryStoreSetup>().Value?.Apply(_system, name, settings) ?? settings;
        var actorName = name == Flood.DefaultName ? "flood" : $"flood-{name}";
        var shared = FloodFacadeState.Create(settings, callbacks);
        AddressChecks.CheckPeers(settings, _system, actorName);
        FloodHardening.ThrowIfGuardsAreIneffective(_system);
        TlsChecks.ThrowIfIneffective(_system, name);
        if (_floods.Count == 0) TlsChecks.WarnIfEmpty(_system);
        if (!_system.Dispatchers.HasDispatcher(settings.ListenerDispatcher))
            throw new FloodConfigurationException(
                $"flood.listener.dispatcher = {settings.ListenerDispatcher} is wrong: "
                + "it must be the path of a dispatcher, and there is none.");
        // Warn about a suspicious path before opening the store, because the same mistake may make the open throw.
        if (StorePath.LikelyMistake(settings.StorePath) is { } mistake)
            EscapingLogger.For(_system, typeof(Flood))
                .Warning("flood.store.path = {Path}: {Reason}", settings.StorePath, mistake);
        shared.Codec.PrepareForForwarding(_system);
        var actor = StartActor(shared, actorName);
        AddressChecks.WarnAboutOwnAddress(_system, name);
        TopicRuleWarnings.Warn(EscapingLogger.For(_system, typeof(Flood)), name, settings.Topics);
        _leaveTask.WarnIfPhaseTooShort(name, settings.LeaveTimeout);
        var flood = new Flood(name, actor, shared, _system);
        _floods.Add(name, flood);
        if (_leaveTask.HasBegun)
        {
            // Nothing would hand this node's messages to its peers, so it must not accept any.
            shared.Queue.Close(AppendQueue.Left);
            _ = flood.LeaveAsync();
        }
        PeerlessClusterNodeWarning.Schedule(_system, flood);
        flood.Released.ContinueWith(
            _ => Remove(name, flood), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return flood;
    }

    /// <summary>
    /// Opens the store and starts the actor. The store is opened here, not in the actor, so that an error reaches the
    /// caller.
    /// </summary>
    private IActorRef StartActor(FloodFacadeState shared, string actorName)
    {
        shared.OpenStore();
        try
        {
            return _system.SystemActorOf(FloodActor.Props(shared), actorName);
        }
        catch
        {
            // Release the store's file lock, because no actor exists that could close the store.
            shared.Store?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Unregisters a terminated flood, so that its name can be reused. A flood that has left with the actor system
    /// stays registered, so that <c>Get</c> returns it instead of starting another node.
    /// </summary>
    private void Remove(string name, Flood flood)
    {
        if (_leaveTask.HasBegun) return;
        lock (_gate)
            if (_floods.TryGetValue(name, out var known) && ReferenceEquals(known, flood)) _floods.Remove(name);
    }
}
