using System.Collections.Concurrent;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Provides hosts, job classes and a handler for the tests of <c>AddFloodJob</c>.</summary>
public abstract class EnqueueTest : InFolder, IAsyncLifetime
{
    private readonly List<IHost> _hosts = [];

    private protected LogCollector Log { get; } = new();

    protected ConcurrentQueue<(object Job, MessageId Id)> Calls { get; } = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
    }

    protected static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    protected static IFloodJobs JobsOf(IHost host) => host.Services.GetRequiredService<IFloodJobs>();

    /// <summary>Starts a node with a store. Each further node links to the first.</summary>
    protected async Task<IHost> StartAsync(Action<IServiceCollection> register, params (string, string)[] settings)
    {
        (string Key, string Value)[] all =
        [
            .. settings, ("Store:Path", Path.Combine(Folder, $"{_hosts.Count}.db")), ("Port", "0"),
            ("PeerTimeout", "2m"), .. _hosts.Take(1).Select(first => ("Peers:0", TestHostHelpers.AddressOf(first))),
        ];
        var builder = TestHostBuilder.Create(Log);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(
            new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
        builder.Services.AddSingleton(this)
            .AddFloodNode(TestHostHelpers.Configuration([.. all.DistinctBy(one => one.Key)])).AddHealthChecks();
        register(builder.Services);
        var host = builder.Build();
        try
        {
            await host.StartAsync();
        }
        catch
        {
            host.Dispose();
            throw;
        }
        _hosts.Add(host);
        return host;
    }

    /// <summary>Waits until the calls have been made, in any order, and asserts that there are no others.</summary>
    protected async Task ExpectAsync(params (object Job, MessageId Id)[] calls)
    {
        await Eventually.Holds(() => Calls.Count >= calls.Length, "the jobs run");
        foreach (var host in _hosts) await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        Assert.Equal(calls.OrderBy(call => $"{call.Id}"), Calls.OrderBy(call => $"{call.Id}"));
    }

    public record SendWelcome(int Customer);

    public sealed record CloseAccount(int Customer);

    protected sealed class Handler<T>(EnqueueTest test) : IFloodHandler<T>
    {
        public Task HandleAsync(MessageContext<T> context)
        {
            test.Calls.Enqueue((context.Value!, context.Message.Id));
            return Task.CompletedTask;
        }
    }
}
