using DocumentedPath.Clients;
using FloodActors.Benchmarks.Support.Brokers;

namespace DocumentedPath;

/// <summary>A messaging system in the comparison.</summary>
/// <param name="Name">The name on the command line and in the table.</param>
/// <param name="CreateClient">Creates a client for an address. The flag is true for the first publisher.</param>
internal sealed record SystemUnderTest(string Name, Func<string, bool, IOrderClient> CreateClient)
{
    public static IReadOnlyList<SystemUnderTest> All { get; } =
    [
        new("FloodActors", (address, isSeed) => new FloodOrderClient(address, isSeed)),
        new("NATS.Net", (address, _) => new NatsOrderClient(address))
        {
            DescribeBroker = NatsServer.Describe,
            StartBrokerAsync = async () => await NatsServer.Start(),
        },
        new("DistributedPubSub", (address, isPublisher) => new PubSubOrderClient(address, isPublisher))
        {
            RunsAlone = true,
        },
        new("StackExchange.Redis", (address, _) => new RedisOrderClient(address))
        {
            DescribeBroker = RedisServer.Describe,
            StartBrokerAsync = () => Task.FromResult<IBroker?>(RedisServer.Start()),
        },
        new("NetMQ", (address, _) => new NetMQOrderClient(address)),
    ];

    /// <summary>True if the system's idle processes use enough CPU to disturb another system's measurement.</summary>
    public bool RunsAlone { get; private init; }

    /// <summary>Finds the installed broker. Returns null if the system has no broker.</summary>
    public Func<ThirdPartySoftware?> DescribeBroker { get; private init; } = () => null;

    public Func<Task<IBroker?>> StartBrokerAsync { get; private init; } = () => Task.FromResult<IBroker?>(null);

    public static SystemUnderTest? Find(string name) =>
        All.FirstOrDefault(system => system.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
