namespace FloodActors.Tests.Sockets;

/// <summary>
/// Runs the connection tests with .NET's asynchronous socket I/O, which is used on systems other than Linux.
/// </summary>
internal static class ThreadPoolSocketIoSwitch
{
    public static void Begin() => StandaloneTestTransport.Common.Value = "flood.threads = off";
}

/// <inheritdoc cref="ThreadPoolSocketIoSwitch"/>
[Trait("Tier", "Integration")]
public sealed class SocketTransportOnThreadPoolTests : SocketTransportTests
{
    public SocketTransportOnThreadPoolTests() => ThreadPoolSocketIoSwitch.Begin();
}

/// <inheritdoc cref="ThreadPoolSocketIoSwitch"/>
[Trait("Tier", "Integration")]
public sealed class SocketTlsOnThreadPoolTests : SocketTlsTests
{
    public SocketTlsOnThreadPoolTests() => ThreadPoolSocketIoSwitch.Begin();
}

/// <inheritdoc cref="ThreadPoolSocketIoSwitch"/>
[Trait("Tier", "Integration")]
public sealed class BrokenConnectionOnThreadPoolTests : BrokenConnectionTests
{
    public BrokenConnectionOnThreadPoolTests() => ThreadPoolSocketIoSwitch.Begin();
}
