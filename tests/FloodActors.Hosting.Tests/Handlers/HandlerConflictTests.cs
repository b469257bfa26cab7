using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests handler classes that are registered under the same group or durable name.</summary>
public sealed class HandlerConflictTests : InFolder
{
    [Fact]
    public async Task Two_classes_in_one_group_fail_the_start_with_both_names()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAndStopAsync(services => services
            .AddFloodConsumer<Invoices, string>("orders", "billing")
            .AddFloodConsumer<Receipts, string>("orders", "billing")));
        Assert.Matches("Invoices and .*Receipts .* group 'billing' of the topic 'orders'", error.Message);
    }

    [Fact]
    public async Task Two_classes_with_one_durable_name_fail_the_start_with_both_names()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAndStopAsync(services => services
            .AddFloodSubscriber<Invoices, string>("orders", new() { DurableName = "audit" })
            .AddFloodSubscriber<Receipts, string>("orders", new() { DurableName = "audit" })));
        Assert.Matches("Invoices and .*Receipts .* DurableName 'audit' of the topic 'orders'", error.Message);
    }

    [Fact]
    public async Task Classes_that_share_only_a_topic_or_only_a_name_start() =>
        Assert.Null(await Record.ExceptionAsync(() => StartAndStopAsync(services => services
            .AddFloodConsumer<Invoices, string>("orders", "billing")
            .AddFloodConsumer<Receipts, string>("refunds", "billing")
            .AddFloodConsumer<Receipts, string>("orders", "mail")
            .AddFloodSubscriber<Invoices, string>("orders")
            .AddFloodSubscriber<Receipts, string>("orders"))));

    private async Task StartAndStopAsync(Action<IServiceCollection> addHandlers)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddInMemoryCollection(
            [new("Flood:Port", "0"), new("Flood:Store:Path", Path.Combine(Folder, "flood.db"))]);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        addHandlers(builder.Services);
        using var host = builder.Build();
        try
        {
            await host.StartAsync();
        }
        finally
        {
            await host.StopAsync();
        }
    }

    public sealed class Invoices : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context) => Task.CompletedTask;
    }

    public sealed class Receipts : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context) => Task.CompletedTask;
    }
}
