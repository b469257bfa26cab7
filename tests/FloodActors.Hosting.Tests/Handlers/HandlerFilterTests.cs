using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <see cref="IFloodHandlerFilter"/>.</summary>
public sealed class HandlerFilterTests
{
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Filters_prepare_the_scope_of_each_attempt_before_the_handler_is_created(bool isConsumer)
    {
        var calls = new ConcurrentQueue<string>();
        using var folder = new TempFolder();
        var builder = TestHostBuilder.Create();
        builder.Services.AddSingleton(calls).AddScoped<Tenant>()
            .AddScoped<IFloodHandlerFilter, TenantFilter>().AddScoped<IFloodHandlerFilter, FailOnceFilter>()
            .AddFloodNode(TestHostHelpers.Configuration(
                ("MessageId", "sequence"), ("Store:Path", folder.PathOf("flood.db"))));
        if (isConsumer) builder.Services.AddFloodConsumer<Handler, int>("orders", "billing");
        else builder.Services.AddFloodSubscriber<Handler, int>("orders", new() { DurableName = "billing" });
        using var host = await builder.BuildAndStartAsync();

        await host.Services.GetRequiredService<Flood>().Topic<int>("orders")
            .PublishAsync(17, new() { Headers = new Dictionary<string, string> { ["tenant"] = "ann" } });

        await Eventually.Holds(() => calls.Contains("end"), "the outer filter has returned");
        Assert.Equal(["attempt 1", "attempt 2", "17 for ann", "end"], calls);
        await host.StopAsync();
    }

    internal sealed class Tenant
    {
        public string? Name { get; set; }
    }

    internal sealed class TenantFilter(Tenant tenant, ConcurrentQueue<string> calls) : IFloodHandlerFilter
    {
        public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            calls.Enqueue($"attempt {context.Attempt}");
            tenant.Name += context.Headers["tenant"];
            await handler();
            calls.Enqueue("end");
        }
    }

    internal sealed class FailOnceFilter : IFloodHandlerFilter
    {
        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler) =>
            context.Attempt == 1 ? throw new IOException() : handler();
    }

    internal sealed class Handler(Tenant tenant, ConcurrentQueue<string> calls) : IFloodHandler<int>
    {
        private readonly string _tenant = tenant.Name ?? throw new InvalidOperationException("No tenant is selected.");

        public Task HandleAsync(MessageContext<int> context)
        {
            calls.Enqueue($"{context.Value} for {_tenant}");
            return Task.CompletedTask;
        }
    }
}
