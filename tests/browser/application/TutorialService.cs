using FloodActors;
using FloodActors.AspNetCore;
using FloodActors.Hosting;
using Microsoft.AspNetCore.Builder;

/// <summary>An order service with a map and a singleton task, for the screenshots.</summary>
internal static class TutorialService
{
    public static WebApplication Build(WebApplicationBuilder builder)
    {
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        builder.Services.AddFloodSubscriber<OrderPrinter, Order>("orders");
        builder.Services.AddFloodMap<int>("prices");
        builder.Services.AddFloodConsumer<Billing, Order>("orders", group: "billing");
        builder.Services.AddFloodSingleton<DailyOffer>("daily-offer");
        var app = builder.Build();
        app.MapFlood("/flood").AllowAnonymous();
        return app;
    }
}

internal sealed record Order(int Id, string Customer);

internal sealed class OrderPrinter : IFloodHandler<Order>
{
    public Task HandleAsync(MessageContext<Order> context) => Task.CompletedTask;
}

internal sealed class Billing : IFloodHandler<Order>
{
    public Task HandleAsync(MessageContext<Order> context) =>
        context.Value.Customer.Length == 0 ? throw new DeadLetterException("The order has no customer.")
            : Task.CompletedTask;
}

internal sealed class DailyOffer(IFloodMap<int> prices) : IFloodSingleton
{
    public async Task RunAsync(SingletonContext context)
    {
        await prices.SetAsync("offer", 199, cancellation: context.Cancellation);
        await Task.Delay(TimeSpan.FromDays(1), context.Cancellation);
    }
}
