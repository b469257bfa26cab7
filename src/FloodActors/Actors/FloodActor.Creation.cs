using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Diagnostics;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Remoting;

namespace FloodActors;

/// <content>Gathers what the node and its diagnostics need from the actor system and the store.</content>
public sealed partial class FloodActor
{
    /// <summary>Prepares the validator and the codec, and opens the store.</summary>
    private NodeCreationParameters PrepareNode(FloodFacadeState shared)
    {
        var system = (ExtendedActorSystem)Context.System;
        var address = Self.Path.ToStringWithAddress(system.Provider.DefaultAddress);
        if (!FloodAddress.TryParse(address, "/", out var self))
            throw new FloodConfigurationException($"'{address}' is not an address that peers can dial.");
        var validator = shared.Validator = shared.Settings.Validator is { } own
            ? new TimedValidatorDecorator(own, shared.Settings.ValidatorTime, _log) : null;
        shared.Codec.PrepareForForwarding(system);
        shared.OpenStore();
        var setup = new NodeCreationParameters(
            shared.Settings with { Validator = validator },
            shared.Settings.NodeName.Length > 0 ? shared.Settings.NodeName : self.ShortName(Flood.DefaultPath),
            self, shared.Queue, shared.RejectedAppends)
        {
            Incarnation = RandomId.Next(),
            Salt = RandomId.Next(),
            TransportFrame = RemoteTransportLimits.MaxFrameBytes(system),
            SearchDomain = ((INodeDriver)this).IsReplica ? LocalAddresses.SearchDomain() : "",
            WindowBudget = new FlowControlMemoryBudget(shared.Settings.ReassemblyBytes),
            Decoder = shared.Codec,
            Stored = shared.TakeRecoveredState(),
        };
        if (setup.Stored is { } stored)
        {
            // Log the full path, because a relative path resolves against the working directory, which may be
            // unexpected.
            _log.Info(
                "The store {Path} has {Messages} messages and {Keys} keys", Path.GetFullPath(shared.Settings.StorePath),
                stored.State.CountBefore(stored.Next), stored.Keys.Count);
            if (stored.CountFailure is { } failure)
                _log.Warning(
                    "Cannot read the log from the store, so loss notices may be inaccurate: {Reason}", failure);
        }
        if (setup.TransportFrame < shared.Settings.MaxFrame)
        {
            _log.Warning(
                "Frames are limited to {Bytes} bytes by {Setting}; flood.max-frame is {MaxFrame}",
                setup.TransportFrame, RemoteTransportLimits.FrameKey, shared.Settings.MaxFrame);
        }
        return setup;
    }

    /// <summary>Gives the facade the parts of the node that it reads, and returns the node's diagnostics.</summary>
    private NodeDiagnostics ShareNode(FloodFacadeState shared)
    {
        var validator = shared.Validator;
        (shared.Subscribers, shared.Sinks) = (_node.State.Subscribers, _sinks);
        if (validator is not null) validator.Counters = _node.State.Counters;
        return shared.Diagnostics =
            new NodeDiagnostics(Self.Path.Name, _node, shared.RejectedAppends, () => shared.Services, validator, _log)
            {
                Throttle = shared.Throttle,
                CertificateExpiry = TransportFastPath.Of(Context.System).CertificateExpiry,
            };
    }

    private sealed class FloodActorProducer(FloodFacadeState shared) : IIndirectActorProducer
    {
        public Type ActorType => typeof(FloodActor);

        public ActorBase Produce()
        {
            try
            {
                return new FloodActor(shared);
            }
            catch
            {
                // Close the store here, because PostStop does not run for an actor whose constructor threw.
                shared.Store?.Dispose();
                throw;
            }
        }

        public void Release(ActorBase actor)
        {
        }
    }
}
