using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests;

/// <summary>Runs the application "shop", which has a store, where <see cref="InProcessCli"/> finds it.</summary>
public abstract class LocalApplicationTestBase : IAsyncLifetime, IDisposable
{
    private IAsyncDisposable? _adminSocket;

    private protected InProcessCli Cli { get; } = new();

    private protected RestartableNode Shop => field ??= new RestartableNode("shop", Cli.Folder);

    public Task InitializeAsync()
    {
        Shop.Start();
        _adminSocket = AdminSocketServer.Open(new LocalNodeDescription(Shop.Flood), Assert.Fail);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await _adminSocket!.DisposeAsync();
        await Shop.DisposeAsync();
    }

    public void Dispose()
    {
        Cli.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static Task Send(params string[] arguments) =>
        InProcessCli.Run(["send", "--timeout", $"{TestTimeouts.Seconds}", .. arguments]);
}
