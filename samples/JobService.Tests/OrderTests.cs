using System.Net.Http.Json;
using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace JobService.Tests;

public sealed class OrderTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly WebApplicationFactory<Program> _app;
    private readonly HttpClient _client;

    public OrderTests()
    {
        _app = new WebApplicationFactory<Program>().WithWebHostBuilder(web => web
            .UseSetting("Flood:Isolated", "true")
            .UseSetting("ConnectionStrings:Shop", $"Data Source={_folder.FullName}/shop.db;Pooling=False")
            .ConfigureTestServices(services => services
                .AddSingleton<TimeProvider>(_clock).AddScoped<IFloodHandlerFilter, RepeatFilter>()));
        _client = _app.CreateClient();
    }

    [Fact]
    public async Task Unpaid_invoice_is_overdue_after_14_days_and_not_before()
    {
        await _client.PostAsJsonAsync("/orders", new Order(1, "Ann"));

        Assert.Equal("open", await StateAfterAsync(days: 13));
        Assert.Equal("overdue", await StateAfterAsync(days: 1));
    }

    [Fact]
    public async Task Paid_invoice_does_not_become_overdue()
    {
        await _client.PostAsJsonAsync("/orders", new Order(1, "Ann"));
        await _client.PostAsJsonAsync("/payments", new Payment(1));

        Assert.Equal("paid", await StateAfterAsync(days: 14));
    }

    [Fact]
    public async Task Order_without_a_customer_becomes_a_dead_letter()
    {
        await _client.PostAsJsonAsync("/orders", new Order(1, ""));
        await _app.Services.WhenFloodIdleAsync();

        var groups = await _app.Services.GetRequiredService<Flood>().GetGroupsAsync();
        Assert.Equal(1, groups.Single(group => group.Name == "billing").DeadLetters);
    }

    [Fact]
    public async Task Order_whose_invoice_cannot_be_inserted_uses_up_its_attempts()
    {
        using var scope = _app.Services.CreateScope();
        var db = scope.ServiceProvider.GetRequiredService<ShopDb>();
        db.Invoices.Add(new Invoice { Id = 1 });
        await db.SaveChangesAsync();

        await _client.PostAsJsonAsync("/orders", new Order(1, "Ann"));
        await _app.Services.WhenFloodIdleAsync(skipBackoff: true);

        var flood = _app.Services.GetRequiredService<Flood>();
        var letter = Assert.Single(await flood.GroupDeadLetters("orders", "billing").ListAsync());
        Assert.Equal(21, letter.Attempts);
    }

    [Fact]
    public async Task Invoice_is_committed_with_a_receipt()
    {
        await _client.PostAsJsonAsync("/orders", new Order(1, "Ann"));
        Assert.Equal("open", await StateAfterAsync(days: 0));

        using var scope = _app.Services.CreateScope();
        var receipts = scope.ServiceProvider.GetRequiredService<ShopDb>().Set<FloodInboxReceipt>();
        Assert.Equal("billing", Assert.Single(receipts).Consumer);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private async Task<string> StateAfterAsync(int days)
    {
        await _app.Services.WhenFloodIdleAsync();
        _clock.Advance(TimeSpan.FromDays(days));
        await _app.Services.WhenFloodIdleAsync();
        return Assert.Single((await _client.GetFromJsonAsync<Invoice[]>("/invoices"))!).State;
    }

    /// <summary>Calls every handler twice, so that each test also checks the inbox.</summary>
    private sealed class RepeatFilter : IFloodHandlerFilter
    {
        public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            await handler();
            await handler();
        }
    }
}
