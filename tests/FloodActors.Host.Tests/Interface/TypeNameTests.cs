using System.Reflection;

namespace FloodActors.Host.Tests.Interface;

/// <summary>
/// Pins the names of types that are loaded from a string. Users copy these names into their own HOCON files, and the
/// compiler cannot detect that a rename breaks them.
/// </summary>
public sealed class TypeNameTests
{
    [Theory]
    [InlineData("FloodActors.Actors.FloodMailbox, FloodActors")]
    [InlineData("FloodActors.Actors.HandOverExecutorConfigurator, FloodActors")]
    [InlineData("FloodActors.Actors.LinkLetter, FloodActors")]
    [InlineData("FloodActors.Cluster.ClusterFloodProvider, FloodActors.Cluster")]
    [InlineData("FloodActors.Discovery.DnsLookup, FloodActors.Discovery")]
    [InlineData("FloodActors.FloodExtensionProvider, FloodActors")]
    [InlineData("FloodActors.Host.StderrLogger, FloodActors.Host")]
    [InlineData("FloodActors.Remoting.DotNetty.StandInLogger, FloodActors")]
    [InlineData("FloodActors.Remoting.FloodTransport, FloodActors")]
    [InlineData("FloodActors.Remoting.SelectionSerializer, FloodActors")]
    [InlineData("FloodActors.Wire.FloodSerializer, FloodActors")]
    [InlineData("FloodActors.Wire.LinkMessage, FloodActors.Protocol")]
    // Akka uses the class name as the log source, and operators filter on it.
    [InlineData("FloodActors.FloodActor, FloodActors")]
    [InlineData("FloodActors.Actors.ListenerActor, FloodActors")]
    [InlineData("FloodActors.Actors.PeerActor, FloodActors")]
    [InlineData("FloodActors.Remoting.Sockets.SocketTransport, FloodActors")]
    public void Type_named_in_configuration_can_be_loaded(string name) => Assert.NotNull(Type.GetType(name));

    [Theory]
    [InlineData("FloodActors.Store.SqliteStore, FloodActors.Store", "Open")]
    [InlineData("FloodActors.Store.DeadLetterFile, FloodActors.Store", "Execute")]
    public void Store_entry_point_that_is_called_through_reflection_exists(string type, string method) =>
        Assert.NotNull(Type.GetType(type)?.GetMethod(method, BindingFlags.Public | BindingFlags.Static));
}
