namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Tests publish filters with the injected publisher and with the outbox.</summary>
public sealed class PublishFilterTests : OutboxTest
{
    [Fact]
    public async Task Follow_up_events_have_the_tenant_of_their_handler_and_a_singleton_has_none()
    {
        var shop = await Build(configure: services => AddTenants(services)
            .AddSingleton<SingletonSender>().AddFloodConsumer<FollowUpHandler, string>("orders", "billing"))
            .StartAsync();
        var publisher = shop.Services.GetRequiredService<SingletonSender>().Publisher;
        foreach (var tenant in new[] { "a", "b" })
            await publisher.PublishAsync(
                "orders", tenant, new() { Headers = new Dictionary<string, string> { ["tenant"] = tenant } });
        await publisher.PublishAsync("notes", "singleton");
        await shop.WhenIdleAsync();
        Assert.Equal(
            ["direct a: a", "direct b: b", "outbox a: a", "outbox b: b", "singleton: none"],
            shop.Recorded<string>().Calls.Select(call => $"{call.Value}: {call.Headers["tenant"]}").Order());
        Assert.Empty(shop.Log.With("never runs"));
    }

    [Fact]
    public async Task Filter_refuses_a_message_by_throwing_and_leaves_the_headers_of_the_caller_unchanged()
    {
        var shop = await Build([$"Instances:audit:Store:Path={Folder}/audit.db"], services => AddTenants(services))
            .StartAsync();
        var headers = new Dictionary<string, string> { ["source"] = "test" };
        foreach (var flood in new[] { null, "audit" })
            await Assert.ThrowsAsync<UnauthorizedAccessException>(
                () => shop.Services.GetRequiredKeyedService<IFloodPublisher>(flood).PublishAsync("notes", "secret"));
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => outbox.PublishAsync("notes", "secret"));
            await outbox.PublishAsync("notes", "public", new() { Headers = headers });
            await db.SaveChangesAsync();
        });
        await shop.ExpectAsync("public");
        Assert.Equal(["source", "tenant"], shop.Recorded<string>().Calls.Single().Headers.Keys.Order());
        Assert.Single(headers);
    }

    [Fact]
    public async Task Without_filters_every_scope_gets_one_publisher_that_outlives_the_scope()
    {
        var shop = await Build().StartAsync();
        IFloodPublisher publisher;
        await using (var scope = shop.Services.CreateAsyncScope())
            publisher = scope.ServiceProvider.GetRequiredService<IFloodPublisher>();
        Assert.Same(shop.Services.GetRequiredService<IFloodPublisher>(), publisher);
        await publisher.PublishAsync("notes", "late");
        await shop.ExpectAsync("late");
    }

    [Fact]
    public async Task Scoped_filter_that_the_publisher_could_not_resolve_fails_the_start()
    {
        var shop = Build(
            configure: services => services.AddScoped<Tenant>().AddScoped<IFloodPublishFilter, TenantFilter>());
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(shop.StartAsync);
        Assert.Contains("AddFloodPublishFilter", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Singleton_decorator_beside_a_scoped_filter_fails_the_start()
    {
        var shop = Build(configure: services =>
        {
            var inner = services.Single(service => service.ServiceType == typeof(IFloodPublisher));
            services.Remove(inner);
            AddTenants(services.AddSingleton(root => (IFloodPublisher)inner.ImplementationFactory!(root)));
        });
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(shop.StartAsync);
        Assert.Contains("before any decorator", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Publisher_is_transient_only_with_a_filter_in_either_order_of_registration()
    {
        Assert.Equal(ServiceLifetime.Singleton, LifetimeIn(new ServiceCollection().AddFlood()));
        Assert.Equal(ServiceLifetime.Transient, LifetimeIn(AddTenants(new ServiceCollection().AddFlood())));
        Assert.Equal(ServiceLifetime.Transient, LifetimeIn(AddTenants(new ServiceCollection()).AddFlood()));

        static ServiceLifetime LifetimeIn(IServiceCollection services) =>
            services.Single(service => service.ServiceType == typeof(IFloodPublisher)).Lifetime;
    }

    [Theory]
    [InlineData(false, 2), InlineData(true, 1)]
    public async Task Filter_gets_a_warning_for_each_interface_that_it_is_not_registered_as(bool isUsed, int warnings)
    {
        var shop = await Build(configure: services =>
        {
            services.AddScoped<Tenant>().AddScoped<TenantFilter>();
            if (isUsed) services.AddScoped<IFloodHandlerFilter>(scope => scope.GetRequiredService<TenantFilter>());
        }).StartAsync();
        Assert.Equal(warnings, shop.Log.With("The filter TenantFilter is not registered as").Count);
    }

    private static IServiceCollection AddTenants(IServiceCollection services) => services.AddScoped<Tenant>()
        .AddScoped<IFloodHandlerFilter, TenantFilter>().AddFloodPublishFilter<TenantFilter>();

    private sealed record SingletonSender(IFloodPublisher Publisher);

    private sealed class Tenant
    {
        public string Name { get; set; } = "none";
    }

    private sealed class TenantFilter(Tenant tenant) : IFloodHandlerFilter, IFloodPublishFilter
    {
        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            tenant.Name = context.Headers["tenant"];
            return handler();
        }

        public async Task InvokeAsync<T>(PublishContext<T> context)
        {
            await Task.Yield();
            if (context.Value is "secret") throw new UnauthorizedAccessException();
            context.Headers.TryAdd("tenant", tenant.Name);
        }
    }

    private sealed class FollowUpHandler(IFloodPublisher publisher, ShopDb db, IFloodOutbox outbox)
        : IFloodHandler<string>
    {
        public async Task HandleAsync(MessageContext<string> context)
        {
            await publisher.PublishAsync("notes", $"direct {context.Value}");
            await outbox.PublishAsync("notes", $"outbox {context.Value}");
            await db.SaveChangesAsync();
        }
    }
}
