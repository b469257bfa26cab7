using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Sockets;

/// <summary>Runs the connection tests on Akka's DotNetty transport.</summary>
internal static class DotNettyTransportSwitch
{
    public static void Begin() => TestNode.Common.Value = "akka.remote.dot-netty.tcp.flood.sockets = off";
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class TlsOnDotNettyTests : TlsTests
{
    public TlsOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class HardeningOnDotNettyTests : HardenedRemotingTests
{
    public HardeningOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class ConnectionDiagnosticsOnDotNettyTests : OutboundConnectionDiagnosticsTests
{
    public ConnectionDiagnosticsOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class FastPathOnDotNettyTests : FastPathTests
{
    public FastPathOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class PartitionRecoveryOnDotNettyTests : PartitionRecoveryTests
{
    public PartitionRecoveryOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}

/// <inheritdoc cref="DotNettyTransportSwitch"/>
[Trait("Tier", "Integration")]
public sealed class PortConflictOnDotNettyTests : PortConflictTests
{
    public PortConflictOnDotNettyTests() => DotNettyTransportSwitch.Begin();
}
