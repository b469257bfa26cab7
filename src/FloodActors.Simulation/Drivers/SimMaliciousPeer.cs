using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>A malicious participant that uses the link protocol. See <see cref="ImpostorFault"/>.</summary>
internal sealed class SimMaliciousPeer : ISimNetworkEndpoint
{
    private const long SendIntervalMicros = 250_000;

    private readonly SimWorld _world;
    private readonly NodeHandshakeInfo _self;
    private readonly ulong _session;
    private ISimNetworkEndpoint? _remote;
    private ulong _remoteSession;

    public SimMaliciousPeer(SimWorld world, ImpostorFault fault)
    {
        (_world, Fault) = (world, fault);
        _session = world.Random.NextULong();
        Path = $"{world.Network.AddressOf(fault.Node)}/impostor-{_session:x}";
        var settings = world.Options.Settings;
        var isHonest = fault.Begins > 0;
        _self = new NodeHandshakeInfo(
            isHonest ? $"x{_session:x}" : SimNode.NameOf(fault.Pretends),
            isHonest ? Path : world.Network.AddressOf(fault.Pretends).Text,
            world.Random.NextULong(), Nodes.LinkAdmissionPolicy.ModeOf(settings))
        {
            Window = settings.Window,
            MaxFrame = settings.MaxFrame,
            MaxMessageSize = settings.MaxMessageSize,
            PeerTimeoutMs = 600_000,
            Capabilities = ProtocolCapabilities.Probe,
        };
        world.Oracle.Model.AddImpostor(_self.Incarnation);
        SendPeriodically();
    }

    public ImpostorFault Fault { get; }

    public int Index => Fault.Node;

    public string Path { get; }

    /// <summary>The address that this malicious peer claims as its own in the handshake.</summary>
    public string ClaimedAddress => _self.Address;

    public bool IsGone { get; set; }

    public bool Arrive(LinkMessage message, ISimNetworkEndpoint from)
    {
        switch (message)
        {
            case Welcome welcome when _remote is null:
                (_remote, _remoteSession) = (from, welcome.OwnSession);
                Send(new Ping(_remoteSession, default));
                if (Fault.Begins > 0) Send(FirstFragment());
                break;
            case Refused or Bye:
                _remote = null;
                break;
        }
        return true;
    }

    /// <summary>
    /// Repeats the handshake request (<c>Hello</c>) until the attacked node responds, and then sends pings.
    /// </summary>
    private void SendPeriodically()
    {
        if (IsGone) return;
        if (_remote is null) _world.Network.Dial(this, Fault.Victim, new Hello(_session, LinkMessage.Version, _self));
        else Send(new Ping(_remoteSession, default));
        _world.Later(SendIntervalMicros, SendPeriodically);
    }

    private void Send(LinkMessage message) => _world.Network.Send(Index, this, _remote!, message);

    private Frame FirstFragment()
    {
        var writer = new RecordWriter(sequenceIds: _world.Hash is null);
        writer.Begin(FloodSettings.MinFrameBytes);
        var message = new FloodMessage(
            new MessageId(_self.Incarnation, 1), PayloadKind.Bytes, new byte[Fault.Begins],
            new Origin(_self.Incarnation, _self.NodeName, ""),
            position: 0, receivedTicks: 0, from: null, hops: 0, decoder: null);
        writer.Write(new LinkRecord(message));
        return writer.ToFrame(_remoteSession, 1, default, push: false);
    }
}
